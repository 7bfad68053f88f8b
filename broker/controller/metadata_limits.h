// Limits the total amount of metadata that clients can create. Every node keeps all metadata in memory, and the
// limits of single requests (request_limits.h) do not bound their sum. Each kind of metadata has its own limit,
// so that a client that may create one kind cannot block the others.
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/base/client_budget.h"
#include "lib/base/status.h"

namespace dohle::metadata {
struct VersionedRecord;
}

namespace dohle::controller {

struct MetadataAmount {
  std::string_view kind;  // The label in the metrics. It ends in "_bytes" unless the amount counts entries.
  int64_t used = 0;
  int64_t limit = 0;
};

// Returns the amount and the limit of each kind of metadata, always in the same order. It takes constant time.
std::vector<MetadataAmount> MeasureMetadata(const metadata::MetadataImage& image);

// A client that has filled a limit must not block the others. Each limit therefore has a reserve of a further 3/8,
// which is only open to clients that have added little: at most 1/32 of the reserve that remains.
//
// The metadata does not name its creators, so this class counts the additions that one controller process has accepted.
// A client's use of a reserve is also stored as a hidden setting, so that the next controller does not grant
// it again. Those settings exist only while the limit is exceeded. The class is not thread-safe.
class MetadataLimits {
 public:
  // Checks the `records` of `client`, which change `before` into `after`, and counts them if they are allowed. Returns
  // kInvalidArgument if they make a kind grow beyond its limit. Changes that are needed to free disk space, to revoke
  // access or to operate the cluster may exceed the limit, unless the same request also contains ordinary additions.
  // An empty `client` is unknown, and cannot use the reserve. The caller must write the records that are appended to
  // `counts` in the same batch.
  Status Admit(const metadata::MetadataImage& before, const metadata::MetadataImage& after,
               const std::vector<metadata::VersionedRecord>& records, std::string_view client,
               std::vector<metadata::VersionedRecord>* counts);

 private:
  std::map<std::string_view, ClientBudget> added_;  // The keys are the kinds.
};

}  // namespace dohle::controller
