// Returns free heap memory to the kernel.
//
// By default, glibc keeps up to 64 MiB of free memory at the end of each thread's heap, and all free memory in
// between. A few large requests would therefore raise the resident memory permanently. malloc_trim() returns the
// memory in between, but it shortens only the heap of the main thread.
//
// The functions are thread-safe.
#pragma once

#include <chrono>

namespace dohle::env {

// Free memory is returned at this interval. Until then, it can be reused without page faults.
inline constexpr std::chrono::seconds kHeapTrimInterval{10};

// Limits the free memory at the end of each heap of this process to 12 MiB, and enables TrimThreadHeap().
void LimitFreeMemory();

// Returns the free memory at the end of the calling thread's heap. A thread should also call this function before it
// ends, because its heap outlives it. It does nothing unless LimitFreeMemory() has been called.
void TrimThreadHeap();

}  // namespace dohle::env
