// Encodes and decodes the structs of this directory from one list of their fields. A struct takes part
// through an overload of Fields(), whose order is the stored format and must never change within a version.
//
// Two techniques keep the encoding small. The id of a topic or a pack is written only on its first
// occurrence, and later occurrences are written as an index. The offsets, sequences and times in lists of
// extents and restore points are written as differences from the previous value.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "broker/archive/journal/journal_format.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::archive {

template <typename T, typename Struct>
concept MaybeConst = std::is_same_v<const T, const Struct>;

// These functions wrap around, so that any numbers survive the encoding.
inline int64_t WrappingSum(uint64_t a, uint64_t b) { return static_cast<int64_t>(a + b); }
inline int64_t WrappingDifference(uint64_t a, uint64_t b) { return static_cast<int64_t>(a - b); }

class FieldEncoder {
 public:
  void operator()(const auto&... values) { (Write(values), ...); }
  // Returns the bytes, or an empty string if they exceed 2 GiB.
  std::string Finish() { return writer_.Finish().bytes; }

 private:
  // Writes the index of `id`, and returns whether it is new.
  template <typename Id>
  bool WriteIndex(std::map<Id, size_t>& known, const Id& id) {
    const auto [entry, is_new] = known.try_emplace(id, known.size());
    Write(entry->second);
    return is_new;
  }
  void Write(const Uuid& id) {
    if (WriteIndex(uuids_, id)) writer_.WriteUuid(id);
  }
  void Write(const PackId& id) {
    if (WriteIndex(packs_, id)) (*this)(id.sequence, id.nonce);
  }
  void WriteDifference(int64_t value, int64_t& previous) {
    Write(WrappingDifference(value, previous));
    previous = value;
  }
  void Write(const Extent& extent) {
    WriteDifference(extent.base_offset.value(), position_);
    WriteDifference(extent.end_offset.value(), position_);
    WriteDifference(extent.upload_time_ms, time_ms_);
    (*this)(extent.range, extent.shared, extent.dense);
  }
  void Write(const PointSummary& point) {
    WriteDifference(point.sequence, position_);
    WriteDifference(point.time_ms, time_ms_);
    Write(point.stale_partitions);
  }
  void Write(const std::string& bytes) { writer_.Bytes(bytes, true); }
  template <typename Tag, typename Rep>
  void Write(const StrongInt<Tag, Rep>& number) {
    Write(number.value());
  }
  template <typename T>
  void Write(const std::optional<T>& value) {
    writer_.Bool(value.has_value());
    if (value) Write(*value);
  }
  template <typename T>
  void Write(const std::vector<T>& values) {
    writer_.ArrayLength(values.size(), true);
    for (const T& value : values) Write(value);
  }
  template <typename T>
  void Write(const T& value) {
    if constexpr (std::is_scalar_v<T>) {
      writer_.Varlong(static_cast<int64_t>(value));
    } else {
      Fields(*this, value);
    }
  }

  kafka::Writer writer_;
  std::map<Uuid, size_t> uuids_;
  std::map<PackId, size_t> packs_;
  // The last extent offset or restore point sequence, from which the next difference is computed.
  int64_t position_ = 0;
  int64_t time_ms_ = 0;
};

// The decoder is safe for untrusted input. The caller must check the range of an enumeration.
class FieldDecoder {
 public:
  explicit FieldDecoder(std::string_view bytes) : reader_(bytes) {}

  void operator()(auto&... values) { (Read(values), ...); }
  bool ok() const { return reader_.ok(); }
  // Returns whether all bytes have been decoded without an error.
  bool done() const { return reader_.ok() && reader_.empty(); }

 private:
  // Reads the index of an id. If `known` has that index, it sets `id` and returns true. Otherwise this is the
  // first occurrence of the id, which the caller must read next.
  template <typename Id>
  bool ReadIndex(const std::vector<Id>& known, Id& id) {
    const auto index = static_cast<size_t>(reader_.Varlong());
    if (index < known.size()) id = known[index];
    return index < known.size();
  }
  void Read(Uuid& id) {
    if (!ReadIndex(uuids_, id)) id = uuids_.emplace_back(reader_.ReadUuid());
  }
  void Read(PackId& id) {
    if (ReadIndex(packs_, id)) return;
    (*this)(id.sequence, id.nonce);
    packs_.push_back(id);
  }
  int64_t ReadDifference(int64_t& previous) { return previous = WrappingSum(previous, reader_.Varlong()); }
  void Read(Extent& extent) {
    extent.base_offset = Offset(ReadDifference(position_));
    extent.end_offset = Offset(ReadDifference(position_));
    extent.upload_time_ms = ReadDifference(time_ms_);
    (*this)(extent.range, extent.shared, extent.dense);
  }
  void Read(PointSummary& point) {
    point.sequence = ReadDifference(position_);
    point.time_ms = ReadDifference(time_ms_);
    Read(point.stale_partitions);
  }
  void Read(std::string& bytes) { bytes = reader_.Bytes(true).view(); }
  template <typename Tag, typename Rep>
  void Read(StrongInt<Tag, Rep>& number) {
    number = StrongInt<Tag, Rep>(static_cast<Rep>(reader_.Varlong()));
  }
  template <typename T>
  void Read(std::optional<T>& value) {
    if (reader_.Bool()) Read(value.emplace());
  }
  template <typename T>
  void Read(std::vector<T>& values) {
    // To resist hostile input, kafka::Reader lets arrays allocate only four bytes of memory for each byte of
    // input. This encoding is up to four times denser than that, so each element is charged a quarter of its
    // size.
    const int64_t length = reader_.ArrayLength(true, false, 1, (sizeof(T) + 3) / 4);
    if (length > 0) values.resize(static_cast<size_t>(length));
    for (T& value : values) Read(value);
  }
  template <typename T>
  void Read(T& value) {
    if constexpr (std::is_scalar_v<T>) {
      value = static_cast<T>(reader_.Varlong());
    } else {
      Fields(*this, value);
    }
  }

  kafka::Reader reader_;
  std::vector<Uuid> uuids_;
  std::vector<PackId> packs_;
  // The last extent offset or restore point sequence, to which the next difference is added.
  int64_t position_ = 0;
  int64_t time_ms_ = 0;
};

inline constexpr int64_t kMessageVersion = 0;

// Encodes a message between a broker and the active controller.
std::string EncodeMessage(const auto& message) {
  FieldEncoder encode;
  encode(kMessageVersion, message);
  return encode.Finish();
}

// Trailing bytes are ignored, so that a later release can append fields without breaking a rolling upgrade.
template <typename T>
StatusOr<T> DecodeMessage(std::string_view bytes) {
  FieldDecoder decode(bytes);
  int64_t version = 0;
  T message;
  decode(version, message);
  if (version == kMessageVersion && decode.ok()) return message;
  return InvalidArgumentError(
      "A message about the archive cannot be decoded. Run the same version on all nodes.");
}

void Fields(auto& codec, MaybeConst<PartitionId> auto& id) { codec(id.topic_id, id.index); }
void Fields(auto& codec, MaybeConst<storage::EpochStart> auto& entry) {
  codec(entry.epoch, entry.start_offset);
}
void Fields(auto& codec, MaybeConst<Chunk> auto& chunk) {
  codec(chunk.base_offset, chunk.end_offset, chunk.sequence, chunk.nonce, chunk.max_timestamp_ms,
        chunk.upload_time_ms, chunk.record_bytes, chunk.footer_bytes, chunk.footer_crc);
}
void Fields(auto& codec, MaybeConst<ArchivedLog> auto& log) {
  codec(log.sequence, log.start_offset, log.highest_end_offset, log.chunks, log.epochs, log.set_aside);
}
void Fields(auto& codec, MaybeConst<LogChange> auto& change) {
  codec(change.partition, change.leader_epoch, change.expected_sequence, change.truncate_to,
        change.advance_start_to, change.append, change.epochs, change.set_aside, change.release,
        change.replaces);
}
void Fields(auto& codec, MaybeConst<CommitHeader> auto& header) {
  codec(header.archive_id, header.sequence, header.id, header.previous_id, header.cluster_id, header.owner,
        header.controller_epoch, header.metadata_offset, header.time_ms, header.age_ms, header.expiry_age_ms);
}
void Fields(auto& codec, MaybeConst<PackRange> auto& range) {
  codec(range.pack, range.position, range.bytes, range.crc);
}
void Fields(auto& codec, MaybeConst<UnusableObject> auto& entry) {
  codec(entry.object.partition, entry.object.chunk, entry.object.ranges, entry.end);
}
void Fields(auto& codec, MaybeConst<BackupLog> auto& log) {
  codec(log.sequence, log.start_offset, log.chunks_end, log.end_offset, log.extents, log.epochs);
}
void Fields(auto& codec, MaybeConst<BackupChange> auto& change) {
  codec(change.partition, change.leader_epoch, change.expected_sequence, change.start_offset,
        change.chunks_end, change.end_offset, change.extents, change.epochs);
}
void Fields(auto& codec, MaybeConst<StalePartition> auto& stale) { codec(stale.partition, stale.cause); }
void Fields(auto& codec, MaybeConst<RestorePoint> auto& point) {
  codec(point.sequence, point.time_ms, point.metadata, point.committing, point.stale);
}
void Fields(auto& codec, MaybeConst<TopicLife> auto& life) {
  codec(life.id, life.name, life.begin, life.end);
}
void Fields(auto& codec, MaybeConst<WindowSpan> auto& span) {
  codec(span.base, span.begin_age_ms, span.expiry_age_ms, span.oldest_upload, span.points,
        span.deleted_topics);
}
void Fields(auto& codec, MaybeConst<SpanDamage> auto& damage) {
  codec(damage.base, damage.base_unreadable, damage.unreadable_commit);
}
void Fields(auto& codec, MaybeConst<CatalogReset> auto& reset) {
  codec(reset.sequence, reset.point, reset.requested_time_ms, reset.cluster_id);
}

}  // namespace dohle::archive
