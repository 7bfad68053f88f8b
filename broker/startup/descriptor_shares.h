// Divides the process's file descriptors between the kinds of connections, so that no kind can starve
// another. At least 5/16 of the descriptors remain for log files and for outgoing connections.
#pragma once

#include <cstdint>

#include "broker/server/metrics/process_metrics.h"
#include "lib/env/file_system.h"

namespace dohle {

// Each field is a maximum number of connections.
struct DescriptorShares {
  int64_t broker_listeners = 0;
  int64_t controller_listeners = 0;
  int64_t http = 0;
};

// Reads the limit of open files through `file_system`. If the limit is unknown, the shares are very large.
inline DescriptorShares ShareDescriptors(env::FileSystem& file_system) {
  const int64_t descriptors = server::MaxOpenFiles(file_system).value_or(INT32_MAX);
  return {descriptors / 2, descriptors / 8, descriptors / 16};
}

}  // namespace dohle
