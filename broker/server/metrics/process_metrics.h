// process_* and linux_disk_* out of /proc/self (proc(5)). Blocks for microseconds: blocking-pool threads.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/base/metrics.h"
#include "lib/env/file_system.h"

namespace dohle::server {

// What cannot be read is left out: another kernel, or no /proc.
void WriteProcessMetrics(env::FileSystem& file_system, metrics::Exposition& out);

// Returns how many file descriptors this process may open, or nothing if /proc does not provide the limit.
std::optional<int64_t> MaxOpenFiles(env::FileSystem& file_system);

}  // namespace dohle::server
