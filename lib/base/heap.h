// Reports how much memory the process has allocated from the C library's heap.
#pragma once

#include <cstdint>

namespace dohle {

// Returns the total size in bytes of the heap allocations that have not been freed. Unlike the resident
// memory, it excludes free memory that the allocator keeps for reuse, so steady growth indicates a leak.
// Thread-safe. It locks each arena while it walks the free lists, so it should not be called on a hot path.
int64_t AllocatedHeapBytes();

// A program may let glibc keep this much free memory at the end of each thread's heap (M_TRIM_THRESHOLD).
inline constexpr int kMaxReusedHeapBytes = 12 << 20;

// Returns that memory of the calling thread to the kernel. A thread should call this function before it ends, because
// its heap outlives it, and malloc_trim() shortens only the heap of the main thread.
void TrimThreadHeap();

}  // namespace dohle
