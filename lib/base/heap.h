// Reports how much memory the process has allocated from the C library's heap.
#pragma once

#include <cstdint>

namespace dohle {

// Returns the total size in bytes of the heap allocations that have not been freed. Unlike the resident
// memory, it excludes free memory that the allocator keeps for reuse, so steady growth indicates a leak.
// Thread-safe. It locks each arena while it walks the free lists, so it should not be called on a hot path.
int64_t AllocatedHeapBytes();

}  // namespace dohle
