// The one format level of all files that only Dohle writes, such as dohle-log-manifest, dohle-remote-prefix and
// metadata-progress. Most of those files are rebuilt when they are unreadable, so without this level an older
// broker would mistake a newer format for damage and overwrite it.
//
// The level is the feature dohle.format.version (KIP-584). The formats of the first release are level 0, which
// needs neither a metadata record nor a file, so Apache Kafka can still run in the cluster. A release that changes
// one of these formats, or that of an object in the bucket, must follow these rules:
//
// 1. It raises kafka::kMaxFormatLevel. The controller finalizes a level only on request, and if all nodes support it.
// 2. It writes the old format for as long as the finalized level is lower. Until then, an upgrade can be rolled back.
// 3. It writes the new format into a directory only after FormatLevelRecorder has stored the level there.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/metadata/publisher.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle {

// The file in each storage directory that holds its level as a decimal number. It is absent at level 0.
inline constexpr std::string_view kFormatLevelFile = "dohle-format-level";

// Returns kFailedPrecondition if one of `directories` has a higher level than `max_level`, or a file that
// does not reveal its level. It must be called before anything in the directories is changed. A directory that
// cannot be read at all is left for the caller to report. This function blocks.
Status CheckFormatLevel(env::FileSystem& file_system, const std::vector<std::string>& directories,
                        int16_t max_level);

// Stores the finalized level in the storage directories. It must precede the publishers that write files. A directory
// that cannot be written is tried again with the next change of the metadata.
class FormatLevelRecorder : public metadata::MetadataPublisher {
 public:
  // `env` must outlive this object. `fail` is called if the finalized level exceeds `max_level`, and must stop the node.
  FormatLevelRecorder(env::Env& env, std::vector<std::string> directories, int16_t max_level,
                      std::function<void(const Status&)> fail)
      : env_(env), directories_(std::move(directories)), max_level_(max_level), fail_(std::move(fail)) {}

  std::string_view name() const override { return "format level"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  env::Env& env_;
  const std::vector<std::string> directories_;
  const int16_t max_level_;
  const std::function<void(const Status&)> fail_;
  int16_t recorded_level_ = 0;  // All directories have at least this level.
};

}  // namespace dohle
