#include "lib/base/metrics_cells.h"

#include <map>
#include <mutex>
#include <new>
#include <vector>

namespace dohle::metrics::internal {
namespace {

// This object is never destroyed, because threads may still update metrics after main() returns.
struct Cells {
  std::mutex mutex;
  // The blocks of all threads. Blocks of exited threads are kept so that their counts are not lost.
  std::vector<ThreadCells*> all;
  std::vector<ThreadCells*> idle;  // The blocks of exited threads, which new threads reuse.
  uint32_t next = 1;
  std::map<uint32_t, std::vector<uint32_t>> free;  // The first ids of the free ranges, by range length.
};

Cells& cells() {
  static Cells* const instance = new Cells;
  return *instance;
}

// Makes the thread's block available for reuse when the thread exits.
struct ThreadGuard {
  bool attached = false;
  ~ThreadGuard() {
    if (t_cells == nullptr) return;
    const std::lock_guard<std::mutex> lock(cells().mutex);
    cells().idle.push_back(t_cells);
    t_cells = nullptr;
  }
};
thread_local ThreadGuard t_guard;

}  // namespace

constinit thread_local ThreadCells* t_cells = nullptr;

ThreadCells* AttachThread() {
  t_guard.attached = true;  // Using the guard constructs it, so that its destructor runs at thread exit.
  Cells& shared = cells();
  const std::lock_guard<std::mutex> lock(shared.mutex);
  if (shared.idle.empty()) {
    shared.all.push_back(new ThreadCells);
    t_cells = shared.all.back();
  } else {
    t_cells = shared.idle.back();
    shared.idle.pop_back();
  }
  return t_cells;
}

Cell* AddChunk(ThreadCells& thread, uint32_t chunk) {
  constexpr std::align_val_t kCacheLine{64};
  void* memory = ::operator new(kCellsPerChunk * sizeof(Cell), kCacheLine);
  Cell* made = new (memory) Cell[kCellsPerChunk]();
  // The release store ensures that a scrape that sees the chunk also sees its zeroed cells.
  thread.chunks[chunk].store(made, std::memory_order_release);
  return made;
}

std::optional<uint32_t> TakeCells(uint32_t count) {
  Cells& shared = cells();
  const std::lock_guard<std::mutex> lock(shared.mutex);
  if (auto found = shared.free.find(count); found != shared.free.end() && !found->second.empty()) {
    const uint32_t first = found->second.back();
    found->second.pop_back();
    return first;
  }
  // The cells of one series must not span two chunks.
  const uint32_t room = kCellsPerChunk - shared.next % kCellsPerChunk;
  const uint32_t first = room < count ? shared.next + room : shared.next;
  if (first + count > kMaxChunks * kCellsPerChunk) return std::nullopt;
  for (uint32_t skipped = shared.next; skipped < first; ++skipped) shared.free[1].push_back(skipped);
  shared.next = first + count;
  return first;
}

void ReturnCells(uint32_t first, uint32_t count) {
  Cells& shared = cells();
  const std::lock_guard<std::mutex> lock(shared.mutex);
  for (ThreadCells* thread : shared.all) {
    Cell* chunk = thread->chunks[first / kCellsPerChunk].load(std::memory_order_acquire);
    if (chunk == nullptr) continue;
    // No thread writes to these cells, because their last handle was destroyed. The mutex orders these stores
    // before the next allocation of the cells.
    for (uint32_t i = 0; i < count; ++i)
      chunk[first % kCellsPerChunk + i].store(0, std::memory_order_relaxed);
  }
  shared.free[count].push_back(first);
}

void SumCells(uint32_t first, uint32_t count, uint64_t* out) {
  for (uint32_t i = 0; i < count; ++i) out[i] = 0;
  Cells& shared = cells();
  const std::lock_guard<std::mutex> lock(shared.mutex);
  for (const ThreadCells* thread : shared.all) {
    const Cell* chunk = thread->chunks[first / kCellsPerChunk].load(std::memory_order_acquire);
    if (chunk == nullptr) continue;
    for (uint32_t i = 0; i < count; ++i) {
      out[i] += chunk[first % kCellsPerChunk + i].load(std::memory_order_relaxed);
    }
  }
}

uint64_t SumCell(uint32_t id) {
  uint64_t sum = 0;
  SumCells(id, 1, &sum);
  return sum;
}

}  // namespace dohle::metrics::internal
