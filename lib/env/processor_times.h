// ProcessorTimes describes how much of the processor a process has used, and how much it may use.
#pragma once

#include <cstdint>
#include <map>

#include "absl/time/time.h"

namespace dohle::env {

struct ProcessorTimes {
  double cores = 1;     // The CPU time that the process may use in each second, in seconds. It is positive.
  absl::Duration used;  // The CPU time of all threads since the process started.
  // The time for which each thread of the event loops has run or waited for a core, by thread id. It is empty if the
  // kernel does not report these times.
  std::map<int64_t, absl::Duration> runnable_loops;
};

}  // namespace dohle::env
