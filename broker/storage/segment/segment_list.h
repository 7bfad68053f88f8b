// Defines the ordered list of a log's segments, and a cache of recently used batch positions.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "broker/storage/files/partition_directory.h"
#include "broker/storage/segment/segment.h"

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

// The result of compacting a run of adjacent segments. Its files are synced and have the suffix ".swap".
struct CleanedSegment {
  Offset base_offset;  // This is also the base offset of the first segment of the run.
  size_t replaced_segments = 0;
  bool has_transaction_index = false;
};

// Records whose transactions may have been committed or aborted by a marker that is damaged or lost.
struct UndecidedRange {
  Offset first_offset;   // The start of the oldest transaction that was open at the damage.
  Offset damage_offset;  // The start of the damage, which is also the exclusive end of the range.

  friend bool operator==(const UndecidedRange&, const UndecidedRange&) = default;
};

// Owns the segments of a log, whose base offsets are strictly ascending. The list is never empty once the log
// is open. A const list still lends mutable segments, because reading a segment opens its files and loads its
// indexes. The methods that return a status block. This class is not thread-safe.
class SegmentList {
 public:
  // `directory` must outlive the list.
  explicit SegmentList(PartitionDirectory& directory) : directory_(directory) {}

  size_t size() const { return segments_.size(); }
  bool empty() const { return segments_.empty(); }
  Segment& at(size_t i) const {
    DOHLE_CHECK(i < size());
    return *segments_[i];
  }
  Segment& active() const { return at(size() - 1); }
  bool is_active(size_t i) const { return i + 1 == size(); }
  // Returns the exclusive end offset of segment `i` in a log that ends at `log_end`.
  Offset EndOf(size_t i, Offset log_end) const { return is_active(i) ? log_end : at(i + 1).base_offset(); }
  // Returns the index of the last segment whose base offset is at most `offset`, or 0 if there is none.
  size_t IndexOf(Offset offset) const;
  // Returns the index of the first segment that a flush or a recovery must process, which is the one that
  // contains `recovery_point - 1`. Its records may have been synced while it was active, but its indexes were
  // completed only by the roll and may not be durable.
  size_t FirstToFlush(Offset recovery_point) const {
    return IndexOf(std::max(recovery_point, Offset(1)) - 1);
  }
  bool HasBase(Offset offset) const { return !empty() && at(IndexOf(offset)).base_offset() == offset; }
  uint64_t bytes() const;
  RecentPositions& recent() { return recent_; }
  // Returns the ranges that the transaction indexes cannot describe until the damage is repaired. Neither
  // read_committed consumers nor compaction may read them.
  const std::vector<UndecidedRange>& undecided() const { return undecided_; }
  void AddUndecided(const UndecidedRange& range) {
    if (std::ranges::find(undecided_, range) == undecided_.end()) undecided_.push_back(range);
  }
  // Forgets the ranges whose damage starts in [from, end).
  void ClearUndecided(Offset from, Offset end);

  // Returns the number of truncations and repairs. A change invalidates the flushes, compactions and
  // verifications that were planned earlier.
  uint64_t generation() const { return generation_; }
  // Starts a new generation. It must be called before stored batches are removed from the end or rewritten.
  void BeginRewrite() {
    ++generation_;
    recent_.Clear();
  }

  // These methods add a segment at `base_offset`, where the list must not have one. Open() adds an existing
  // segment, Create() adds an empty one with its files, and Begin() adds an empty one without files.
  Status Open(Offset base_offset, bool has_transaction_index, int64_t now_ms);
  Status Create(Offset base_offset, int64_t now_ms);
  void Begin(Offset base_offset, int64_t now_ms) {
    Insert(Segment::Begin(directory_.PlaceOf(base_offset), now_ms));
  }
  // Removes segment `i`, and renames its files to *.deleted. The caller must add a segment if it has removed
  // the only one. After a failure, the segment stays in the list and its files have their original names. If
  // those names cannot be restored, the result is a device failure.
  Status Delete(size_t i);
  // Deletes all segments except for the first `count`. It starts at the end, so that a crash leaves no gap.
  Status DeleteAllAfter(size_t count);
  // Durably replaces inactive segments with the *.swap files of `cleaned`. After a failure, the list may lack
  // segments.
  Status Replace(const CleanedSegment& cleaned, int64_t now_ms);
  // Returns the files that were renamed to *.deleted since the last call.
  std::vector<std::string> TakeDeletedFiles() { return std::exchange(deleted_files_, {}); }

  // Returns true if a segment from FirstToFlush() on has a descriptor with unsynced writes.
  bool has_unsynced_files(Offset recovery_point) const;
  // Hands those descriptors over to `plan`, and closes the other files of the inactive segments among them.
  void TakeUnsyncedFiles(Offset recovery_point, FlushPlan& plan);
  // Closes all files that have no unsynced writes.
  void CloseFiles();
  // Does the same for the segments that were not used since the last call.
  void CloseIdleFiles();

 private:
  void Insert(std::unique_ptr<Segment> segment);

  PartitionDirectory& directory_;
  std::vector<std::unique_ptr<Segment>> segments_;
  RecentPositions recent_;
  std::vector<UndecidedRange> undecided_;
  uint64_t generation_ = 0;
  std::vector<std::string> deleted_files_;
};

}  // namespace dohle::storage
