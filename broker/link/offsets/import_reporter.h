// ImportReporter turns an import of all groups into the report for the controller. It asks the source about the groups
// that have members there, and must be used on the executor of its client.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/link/offsets/import_rules.h"
#include "broker/metadata/image.h"
#include "lib/kafka/client/group_admin.h"
#include "lib/kafka/lag/lag_meter.h"

namespace dohle::link {

// A mirror that has been compared with the source.
struct ImportTarget {
  TopicId id;
  Mirror mirror;
  std::optional<ImportGap> gap;  // It is set if nothing may be imported.
  std::vector<int64_t> ends;     // The high watermark of each local partition, or -1.
  std::vector<NodeId> source_leaders = {};
};

// One import of all groups.
struct ImportRound {
  uint64_t ticket = 0;
  StatusOr<std::map<std::string, ImportTarget>> targets = std::map<std::string, ImportTarget>();
  std::optional<Problem> unlisted = {};  // It is set if some of the source's groups may be missing.
  int64_t selection_checksum = -1;       // See TopicImport::imported_groups.
  std::vector<std::shared_ptr<const GroupImport>> groups = {};
  std::vector<kafka::client::GroupListing> excluded = {};  // These are not selected, and may have members.
};

class ImportReporter {
 public:
  ImportReporter(const env::Clock& clock, std::shared_ptr<kafka::client::ClusterClient> source)
      : client_(std::move(source)), lag_meter_(clock) {}

  // Returns the report about `mirrors`, without its shards. The arguments must outlive the task, and calls must not overlap.
  env::Task<ImportReport> Report(const ImportRound& round, const metadata::MetadataImage& image,
                                 const std::set<std::string>& mirrors);

 private:
  // Measures the groups that still consume on the source, and returns the pairs of a group and a topic without a lag.
  env::Task<std::set<std::pair<std::string, std::string>>> FindCaughtUp(const ImportRound& round);
  env::Task<void> ReportExcluded(const ImportRound& round, const std::set<std::string>& mirrors,
                                 ImportReport* report);

  const std::shared_ptr<kafka::client::ClusterClient> client_;
  kafka::client::GroupAdmin admin_{*client_};
  kafka::lag::LagMeter lag_meter_;
};

}  // namespace dohle::link
