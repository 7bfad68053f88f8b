// Finds out how much of the machine this process may use. In a container, the limits come from Linux control groups
// (version 1 or 2). The functions read a few small files, so they should not be called on an event loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/env/processor_times.h"

namespace dohle::env {

struct ResourceLimits {
  std::optional<double> cores;  // The CPU time that the process may use in each second, in seconds.
  std::optional<int64_t> memory_bytes;
};

// Returns the lowest limits of the process's control groups and their visible ancestors. A limit is absent if none is
// set or if it cannot be read. Tests can set `root` to a directory that replaces "/".
ResourceLimits ReadResourceLimits(const std::string& root = "");

// Returns the number of threads of this process that can run at the same time, which is at least 1. That is the
// number of cores in the process's affinity mask, or its CPU limit rounded up if that is lower.
int UsableCores(const ResourceLimits& limits);

// Returns the size of the machine's memory, or the process's memory limit if that is lower.
int64_t UsableMemoryBytes(const ResourceLimits& limits);

// Returns the current times of this process, and its current CPU limit or else the number of cores in its affinity
// mask. The threads of the first `event_loops` event loops are reported. It reads a file for each thread of the process.
ProcessorTimes ReadProcessorTimes(int event_loops);

// Raises the capacity of the pipe `fd` to 1 MiB, which is the default limit for an unprivileged process. Does nothing
// if `fd` is not a pipe, if the pipe is already that large, or if the kernel refuses.
void EnlargePipe(int fd);

}  // namespace dohle::env
