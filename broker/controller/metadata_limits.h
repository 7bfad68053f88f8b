// Limits the total amount of metadata that clients can create. Every node keeps all metadata in memory, and the
// limits of single requests (request_limits.h) do not bound their sum. Each kind of metadata has its own limit,
// so that a client that may create one kind cannot block the others. All functions are pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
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

// Checks a client's `records`, which change `before` into `after`. Returns kInvalidArgument if they make a kind
// grow beyond its limit. Changes that are needed to free disk space, to revoke access or to operate the cluster
// may exceed the limit, unless the same request also contains ordinary additions.
Status CheckMetadataLimits(const metadata::MetadataImage& before, const metadata::MetadataImage& after,
                           const std::vector<metadata::VersionedRecord>& records);

}  // namespace dohle::controller
