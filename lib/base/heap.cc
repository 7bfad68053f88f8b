#include "lib/base/heap.h"

#include <malloc.h>

namespace dohle {

int64_t AllocatedHeapBytes() {
  const struct mallinfo2 info = mallinfo2();
  // Large allocations have their own mappings, which the arenas do not count.
  return static_cast<int64_t>(info.uordblks + info.hblkhd);
}

void TrimThreadHeap() {
  // Only free() shortens such a heap, and only above the threshold. These untouched blocks exceed it together, while each
  // is too small to get a mapping of its own. Without `volatile`, the compiler would remove the calls.
  constexpr size_t kBlockBytes = kMaxReusedHeapBytes / 2 + 1;
  void* volatile first = malloc(kBlockBytes);
  void* volatile second = malloc(kBlockBytes);
  free(first);
  free(second);
}

}  // namespace dohle
