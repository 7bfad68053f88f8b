#include "lib/base/heap.h"

#include <malloc.h>

namespace dohle {

int64_t AllocatedHeapBytes() {
  const struct mallinfo2 info = mallinfo2();
  // Large allocations have their own mappings, which the arenas do not count.
  return static_cast<int64_t>(info.uordblks + info.hblkhd);
}

}  // namespace dohle
