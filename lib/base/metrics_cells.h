// Allocates the per-thread cells that store counters and histograms. This header is private to
// lib/base/metrics*.cc. The functions are thread-safe.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/base/metrics.h"

namespace dohle::metrics::internal {

// Allocates `count` consecutive cells that are zero in every thread, and returns the id of the first one.
// Returns nullopt if no cells are left. Cell 0 is never allocated, because it absorbs discarded updates.
// `count` must not exceed kCellsPerChunk.
std::optional<uint32_t> TakeCells(uint32_t count);
// Zeroes and frees a range that TakeCells() returned. No thread may update these cells any longer.
void ReturnCells(uint32_t first, uint32_t count);
// Returns the sum of one cell over all threads, including threads that have exited.
uint64_t SumCell(uint32_t id);
// Stores the sums over all threads of `count` consecutive cells in `out`.
void SumCells(uint32_t first, uint32_t count, uint64_t* out);

}  // namespace dohle::metrics::internal
