#include "lib/env/posix/free_memory.h"

#include <malloc.h>

#include <mutex>

namespace dohle::env {
namespace {

// The fetch responses that a follower receives have up to 10 MiB by default. Their memory must be reused.
constexpr int kMaxReusedHeapBytes = 12 << 20;
// free() considers the end of the heap only after it has released a block of this size.
constexpr size_t kTrimTriggerBytes = 64 << 10;

// The thresholds apply to the whole process, so only one thread at a time may change them.
std::mutex thresholds_mutex;
bool free_memory_limited = false;

}  // namespace

void LimitFreeMemory() {
  const std::lock_guard<std::mutex> lock(thresholds_mutex);
  mallopt(M_MMAP_THRESHOLD, kMaxReusedHeapBytes);
  mallopt(M_TRIM_THRESHOLD, kMaxReusedHeapBytes);
  free_memory_limited = true;
}

void TrimThreadHeap() {
  const std::lock_guard<std::mutex> lock(thresholds_mutex);
  // After any call of mallopt(), glibc would no longer adapt its thresholds to the program.
  if (!free_memory_limited) return;
  // Without `volatile`, the compiler would remove the allocation.
  void* volatile trigger = malloc(kTrimTriggerBytes);
  mallopt(M_TRIM_THRESHOLD, 0);
  free(trigger);
  mallopt(M_TRIM_THRESHOLD, kMaxReusedHeapBytes);
}

}  // namespace dohle::env
