// Defines the ordered list of a log's segments, and a cache of recently used batch positions.
#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "broker/storage/segment.h"

namespace dohle::storage {

// Remembers the byte positions of the last few offsets that were appended or looked up. Most fetches start
// and end near the log end, so the cache saves them the index lookups. This class is not thread-safe.
class RecentPositions {
 public:
  // Records that the batch after `offset - 1` starts, or will start, at `position` in the segment with the
  // base offset `segment_base`.
  void Add(Offset offset, Offset segment_base, uint64_t position) {
    if (ring_ == nullptr) ring_ = std::make_unique<Ring>();
    if ((*ring_)[(next_ + kSize - 1) % kSize].offset == offset) next_ = (next_ + kSize - 1) % kSize;
    (*ring_)[next_] = {offset, segment_base, position};
    next_ = (next_ + 1) % kSize;
  }
  std::optional<uint64_t> Find(Offset offset, Offset segment_base) const {
    if (ring_ == nullptr) return std::nullopt;
    for (const Entry& entry : *ring_) {
      if (entry.offset == offset && entry.segment_base == segment_base) return entry.position;
    }
    return std::nullopt;
  }
  void Clear() { ring_.reset(); }

 private:
  struct Entry {
    Offset offset{-1};
    Offset segment_base{-1};
    uint64_t position = 0;
  };
  static constexpr size_t kSize = 16;
  using Ring = std::array<Entry, kSize>;
  std::unique_ptr<Ring> ring_;
  size_t next_ = 0;
};

// Owns the segments of a log, in the order of their base offsets. The list is never empty once the log is
// open. This class is not thread-safe.
class SegmentList {
 public:
  void Add(std::unique_ptr<Segment> segment) { segments_.push_back(std::move(segment)); }
  size_t size() const { return segments_.size(); }
  bool empty() const { return segments_.empty(); }
  Segment& at(size_t i) { return *segments_[i]; }
  const Segment& at(size_t i) const { return *segments_[i]; }
  Segment& active() { return *segments_.back(); }
  const Segment& active() const { return *segments_.back(); }
  // Returns the index of the last segment whose base offset is at most `offset`, or 0 if there is none.
  size_t IndexOf(Offset offset) const {
    const auto above = std::upper_bound(
        segments_.begin(), segments_.end(), offset,
        [](Offset o, const std::unique_ptr<Segment>& segment) { return o < segment->base_offset(); });
    return above == segments_.begin() ? 0 : static_cast<size_t>(above - segments_.begin()) - 1;
  }
  // Returns the index of the first segment that a flush or a recovery must process, which is the one that
  // contains `recovery_point - 1`. Its records may have been synced while it was active, but its indexes were
  // completed only by the roll and may not be durable.
  size_t FirstToFlush(Offset recovery_point) const {
    return IndexOf(std::max(recovery_point, Offset(1)) - 1);
  }
  void Remove(size_t i) { segments_.erase(segments_.begin() + static_cast<std::ptrdiff_t>(i)); }
  void Insert(std::unique_ptr<Segment> segment) {
    const auto above =
        std::upper_bound(segments_.begin(), segments_.end(), segment->base_offset(),
                         [](Offset o, const std::unique_ptr<Segment>& s) { return o < s->base_offset(); });
    segments_.insert(above, std::move(segment));
  }
  uint64_t bytes() const {
    uint64_t sum = 0;
    for (const auto& segment : segments_) sum += segment->size();
    return sum;
  }
  bool HasBase(Offset offset) const { return !empty() && at(IndexOf(offset)).base_offset() == offset; }
  RecentPositions& recent() { return recent_; }

 private:
  std::vector<std::unique_ptr<Segment>> segments_;
  RecentPositions recent_;
};

}  // namespace dohle::storage
