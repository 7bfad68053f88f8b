// Manages the log file that receives a container's output across its restarts. The functions block on the
// file system.
#pragma once

#include <cstdint>
#include <string>

#include "lib/env/file_system.h"

namespace dohle::local {

// The default of the kubelet's containerLogMaxSize.
inline constexpr uint64_t kMaxContainerLogBytes = uint64_t{10} << 20;

// Prepares the log for a start of the container. If the log exceeds kMaxContainerLogBytes, renames it to
// `path`.1, which replaces any older file. Returns the offset at which the new output will begin. After an
// error of the file system, logs a warning and returns 0.
uint64_t BeginContainerLog(env::FileSystem& files, const std::string& path);

// Returns at most 2 KiB from the end of the log, but nothing before the offset `begin`. The text serves as
// the termination message, as with terminationMessagePolicy FallbackToLogsOnError. It is empty if the log
// cannot be read.
std::string EndOfContainerLog(env::FileSystem& files, const std::string& path, uint64_t begin);

}  // namespace dohle::local
