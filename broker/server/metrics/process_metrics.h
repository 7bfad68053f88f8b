// Reads the process_* and linux_disk_* metrics from /proc/self (see proc(5)). The functions block briefly, so
// they should not be called on an event loop.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/base/metrics.h"
#include "lib/env/file_system.h"

namespace dohle::server {

// Writes the process metrics to `out`. Metrics that cannot be read are omitted, for example if /proc is
// missing.
void WriteProcessMetrics(env::FileSystem& file_system, metrics::Exposition& out);
// Writes only those that take constant time to read, such as the CPU time and the start time.
void WriteProcessStat(env::FileSystem& file_system, metrics::Exposition& out);

// Returns how many file descriptors this process may open, or nothing if /proc does not provide the limit.
std::optional<int64_t> MaxOpenFiles(env::FileSystem& file_system);

}  // namespace dohle::server
