// The settings and the statistics of an ArchiveReader.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "broker/metadata/log/recent_latency.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::archive {

struct ReaderOptions {
  uint64_t cache_bytes = uint64_t{128} << 20;  // dohle.object.storage.cache.bytes
  // Returns the current remote.log.manager.fetch.max.bytes.per.second. It must be thread-safe. Null means no limit.
  std::function<double()> max_bytes_per_second;
};

struct ReadCounts {
  uint64_t fetches = 0;        // The reads of consumers that have returned records.
  uint64_t fetched_bytes = 0;  // The size of those records.
  uint64_t errors = 0;         // The failed attempts to provide records for a fetch, a search or a recall.
};

// The counters start at zero when the reader is created.
struct ReaderStats : ReadCounts {
  std::map<TopicId, ReadCounts> topics;  // It has the topics for which a remote log is open.
  // The last failure of a read. It is reset to OK when a later read of the same offset succeeds, or after
  // five minutes.
  Status last_error;
  uint64_t cache_bytes = 0;  // The current size of the cache, including the downloads in progress.
  metadata::RecentLatency quota_waits;
};

}  // namespace dohle::archive
