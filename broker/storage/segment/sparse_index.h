// Implements the two sparse indexes of a segment in Kafka's format: the `.index` file, which maps offsets to
// byte positions, and the `.timeindex` file, which maps timestamps to offsets. Both store offsets as 32-bit
// distances from the segment's base offset.
#pragma once

#include <cstdint>

#include "broker/storage/segment/index_file.h"
#include "lib/kafka/endian.h"

namespace dohle::storage {

// An entry of the offset index. It contains the last offset of a batch and the position of that batch.
struct OffsetPosition {
  static constexpr size_t kBytes = 8;
  static constexpr std::string_view kSuffix = kIndexSuffix;

  // Returns the result of a lookup that finds no entry.
  static OffsetPosition SegmentStart(Offset base) { return {base, 0}; }
  static OffsetPosition Decode(Offset base, const char* bytes) {
    return {base + kafka::LoadBigEndian<int32_t>(bytes), kafka::LoadBigEndian<uint32_t>(bytes + 4)};
  }
  void Encode(Offset base, char* bytes) const {
    kafka::StoreBigEndian(bytes, static_cast<int32_t>(offset - base));
    kafka::StoreBigEndian(bytes + 4, position);
  }
  bool Follows(const OffsetPosition& other) const {
    return offset > other.offset && position > other.position;
  }
  friend bool operator==(const OffsetPosition&, const OffsetPosition&) = default;

  Offset offset;
  uint32_t position = 0;
};

// An entry of the time index. It contains a timestamp and the last offset of the batch that has this
// timestamp. No record in the segment up to that offset has a greater timestamp.
struct TimestampOffset {
  static constexpr size_t kBytes = 12;
  static constexpr std::string_view kSuffix = kTimeIndexSuffix;

  // Returns the result of a lookup that finds no entry.
  static TimestampOffset SegmentStart(Offset base) { return {-1, base}; }
  static TimestampOffset Decode(Offset base, const char* bytes) {
    return {kafka::LoadBigEndian<int64_t>(bytes), base + kafka::LoadBigEndian<int32_t>(bytes + 8)};
  }
  void Encode(Offset base, char* bytes) const {
    kafka::StoreBigEndian(bytes, timestamp_ms);
    kafka::StoreBigEndian(bytes + 8, static_cast<int32_t>(offset - base));
  }
  bool Follows(const TimestampOffset& other) const {
    return timestamp_ms > other.timestamp_ms && offset > other.offset;
  }

  int64_t timestamp_ms = -1;
  Offset offset{-1};
};

// An index file whose entries have the type `Entry`. The methods require that the file has been loaded or
// created. The entries should be ascending, but a damaged file can contain anything, so the caller must check
// the result of a lookup against the log file. This class is not thread-safe.
template <typename Entry>
class SparseIndex : public IndexFile {
 public:
  static_assert(Entry::kBytes <= kMaxEntrySize);
  SparseIndex() : IndexFile(Entry::kBytes, Entry::kSuffix) {}

  // Returns entry `i`, which must exist.
  StatusOr<Entry> At(const SegmentPlace& place, uint64_t i) {
    char buffer[Entry::kBytes];
    DOHLE_ASSIGN_OR_RETURN(const std::string_view bytes, Entries(place, i, 1, buffer));
    return Entry::Decode(place.base_offset, bytes.data());
  }
  // Returns the last entry, or Entry::SegmentStart() if the index is empty.
  StatusOr<Entry> Last(const SegmentPlace& place) {
    if (count() == 0) return Entry::SegmentStart(place.base_offset);
    return At(place, count() - 1);
  }
  // Returns the last entry that satisfies `condition`, or Entry::SegmentStart() if there is none. All such
  // entries must precede the others.
  template <typename Condition>
  StatusOr<Entry> LastWhere(const SegmentPlace& place, Condition condition) {
    DOHLE_ASSIGN_OR_RETURN(const Prefix prefix, Search(place, condition));
    if (prefix.count == 0) return Entry::SegmentStart(place.base_offset);
    return Entry::Decode(place.base_offset, prefix.last.data());
  }
  // Reads the whole file, and returns the number of leading entries that are ascending and below the offset
  // `end`. A power failure can leave holes in the unsynced part of the file, so a valid entry does not prove
  // that the entries before it are valid.
  StatusOr<uint64_t> CountAscending(const SegmentPlace& place, Offset end) {
    DOHLE_ASSIGN_OR_RETURN(const std::string bytes, ReadFile(place));
    Entry previous = Entry::SegmentStart(place.base_offset - 1);
    uint64_t valid = 0;
    for (; valid < bytes.size() / Entry::kBytes; ++valid) {
      const Entry entry = Entry::Decode(place.base_offset, bytes.data() + valid * Entry::kBytes);
      if (!entry.Follows(previous) || entry.offset >= end) break;
      previous = entry;
    }
    return valid;
  }
  // Adds `entry` to the buffer. See IndexFile::Append().
  void Add(const SegmentPlace& place, const Entry& entry) {
    char bytes[Entry::kBytes];
    entry.Encode(place.base_offset, bytes);
    Append({bytes, Entry::kBytes});
  }
  // Removes the entries whose offsets are at or above `offset`.
  Status TruncateTo(const SegmentPlace& place, Offset offset) {
    const auto stays = [offset](const Entry& entry) { return entry.offset < offset; };
    DOHLE_ASSIGN_OR_RETURN(const Prefix prefix, Search(place, stays));
    return Truncate(place, prefix.count);
  }

 private:
  template <typename Condition>
  StatusOr<Prefix> Search(const SegmentPlace& place, Condition condition) {
    return FindPrefix(place, [&](std::string_view bytes) {
      return condition(Entry::Decode(place.base_offset, bytes.data()));
    });
  }
};

}  // namespace dohle::storage
