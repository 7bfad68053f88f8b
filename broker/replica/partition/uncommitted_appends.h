// Tracks the end offsets and sizes of the appends that are still above the high watermark. When the high
// watermark advances, the partition uses it to report the number of newly readable bytes to waiting fetches.
// Every partition has one, and most partitions are idle, so an unused instance allocates no memory.
#pragma once

#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/ids.h"

namespace dohle::replica {

// This class is not thread-safe. It belongs to the lane of its partition.
class UncommittedAppends {
 public:
  // The maximum number of appends that are tracked separately. Further appends are merged into the last one.
  static constexpr size_t kMaxEntries = 4096;

  // Records an append of `bytes` that ends at `end`. The offsets must increase from call to call.
  void Add(Offset end, int64_t bytes) {
    DOHLE_CHECK(bytes > 0 && first_ <= appends_.size());
    DOHLE_CHECK(first_ == appends_.size() || appends_.back().first < end);
    if (appends_.size() - first_ < kMaxEntries) {
      appends_.emplace_back(end, bytes);
    } else {
      appends_.back().first = end;
      appends_.back().second += bytes;
    }
  }
  // Removes the appends that end at or below `offset`, and returns their total size in bytes.
  int64_t TakeUpTo(Offset offset) {
    int64_t bytes = 0;
    for (; first_ < appends_.size() && appends_[first_].first <= offset; ++first_)
      bytes += appends_[first_].second;
    if (first_ == appends_.size()) {
      appends_.clear();
      first_ = 0;
    } else if (first_ >= kMaxEntries) {
      appends_.erase(appends_.begin(), appends_.begin() + static_cast<std::ptrdiff_t>(first_));
      first_ = 0;
    }
    return bytes;
  }
  // Removes the appends that end above `end`, after the log was truncated.
  void Truncate(Offset end) {
    while (appends_.size() > first_ && appends_.back().first > end) appends_.pop_back();
  }

 private:
  std::vector<std::pair<Offset, int64_t>> appends_;
  size_t first_ = 0;
};

}  // namespace dohle::replica
