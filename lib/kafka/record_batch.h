// Record batches in format v2 (KIP-98), the unit in which Kafka sends, stores and replicates records.
//
//   Position  Type    Field
//    0        int64   base offset
//    8        int32   length of the rest of the batch
//   12        int32   partition leader epoch
//   16        int8    magic (2)
//   17        uint32  CRC-32C of the rest of the batch
//   21        int16   attributes
//   23        int32   last offset delta
//   27        int64   base timestamp
//   35        int64   max timestamp
//   43        int64   producer id
//   51        int16   producer epoch
//   53        int32   base sequence
//   57        int32   record count
//   61                records, which may be compressed as one block
//
// The CRC does not cover the base offset and the leader epoch, so a broker can set them without recomputing
// it.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/ids.h"
#include "lib/kafka/compression.h"
#include "lib/kafka/endian.h"

namespace dohle::kafka {

// The size of the base offset and the length, which are enough to find the end of a batch.
inline constexpr size_t kBatchPrefixSize = 12;
inline constexpr size_t kBatchHeaderSize = 61;
inline constexpr int8_t kBatchMagic = 2;
inline constexpr int64_t kNoTimestamp = -1;
inline constexpr int32_t kNoSequence = -1;

enum class TimestampType { kCreateTime = 0, kLogAppendTime = 1 };

// The bits of the attributes field.
inline constexpr int16_t kCodecMask = 0x07;
inline constexpr int16_t kLogAppendTimeBit = 0x08;
inline constexpr int16_t kTransactionalBit = 0x10;
inline constexpr int16_t kControlBit = 0x20;
inline constexpr int16_t kDeleteHorizonBit = 0x40;

// Returns `sequence` + `increment`. Like a producer's sequence number, the sum wraps from INT32_MAX to 0.
int32_t AddToSequence(int32_t sequence, int32_t increment);

// A read-only view of a batch that decodes header fields in place. It is cheap to copy, and the bytes must
// outlive it.
class RecordBatchView {
 public:
  // `bytes` must start with a batch header of kBatchHeaderSize bytes. Use Parse() for unchecked input.
  explicit RecordBatchView(std::string_view bytes) : data_(bytes.data()) {}

  // Returns the batch at the start of `bytes`. Only its length and its magic byte are checked. Returns
  // kOutOfRange if the batch is truncated, kInvalidArgument if its length is impossible, and kUnimplemented
  // if it has another magic value.
  static absl::StatusOr<RecordBatchView> Parse(std::string_view bytes);

  Offset base_offset() const { return Offset(Load<int64_t>(0)); }
  int32_t length() const { return Load<int32_t>(8); }
  LeaderEpoch partition_leader_epoch() const { return LeaderEpoch(Load<int32_t>(12)); }
  int8_t magic() const { return Load<int8_t>(16); }
  uint32_t crc() const { return Load<uint32_t>(17); }
  int16_t attributes() const { return Load<int16_t>(21); }
  int32_t last_offset_delta() const { return Load<int32_t>(23); }
  int64_t base_timestamp() const { return Load<int64_t>(27); }
  int64_t max_timestamp() const { return Load<int64_t>(35); }
  ProducerId producer_id() const { return ProducerId(Load<int64_t>(43)); }
  ProducerEpoch producer_epoch() const { return ProducerEpoch(Load<int16_t>(51)); }
  int32_t base_sequence() const { return Load<int32_t>(53); }
  int32_t record_count() const { return Load<int32_t>(57); }

  // Returns the size of the batch in bytes, including the header.
  size_t size() const { return kBatchPrefixSize + static_cast<size_t>(length()); }
  std::string_view bytes() const { return {data_, size()}; }
  // Returns the bytes after the header. They are compressed if the batch is.
  std::string_view payload() const { return bytes().substr(kBatchHeaderSize); }

  Offset last_offset() const { return base_offset() + last_offset_delta(); }
  Offset next_offset() const { return last_offset() + 1; }
  // Returns the sequence number of the last offset, or kNoSequence if the batch has no sequence numbers.
  int32_t last_sequence() const;
  bool has_producer_id() const { return producer_id() > kNoProducerId; }

  // Returns the compression codec, or nullopt if the attributes contain an unknown codec id.
  std::optional<Codec> codec() const { return CodecFromId(attributes() & kCodecMask); }
  TimestampType timestamp_type() const {
    return (attributes() & kLogAppendTimeBit) != 0 ? TimestampType::kLogAppendTime
                                                   : TimestampType::kCreateTime;
  }
  bool is_transactional() const { return (attributes() & kTransactionalBit) != 0; }
  bool is_control() const { return (attributes() & kControlBit) != 0; }
  // Returns the time after which compaction may remove the batch's tombstones (KIP-534), if it is set. It is
  // stored in the base timestamp field.
  std::optional<int64_t> delete_horizon_ms() const;

  uint32_t ComputeCrc() const;
  bool CrcMatches() const { return ComputeCrc() == crc(); }

 private:
  template <typename T>
  T Load(size_t at) const {
    return LoadBigEndian<T>(data_ + at);
  }

  const char* data_;
};

// Returns kDataLoss if the CRC does not match.
absl::Status CheckCrc(const RecordBatchView& batch);
// Checks the header invariants that hold for every stored batch, and returns kInvalidArgument on a violation.
// The codec must be known, offsets and counts must not be negative, there must not be more records than
// offsets, and the offsets must not overflow.
absl::Status CheckHeader(const RecordBatchView& batch);
// Performs CheckHeader() and the additional checks for a batch from a producer. The batch must not be empty,
// and its offsets must have no gaps. If it has a producer id, it must have a producer epoch and, unless it is
// a control batch, a sequence number. Returns kInvalidArgument on a violation.
absl::Status CheckProducedHeader(const RecordBatchView& batch);

// Iterates over consecutive batches in a buffer, which must outlive the cursor:
//
//   for (BatchCursor cursor(bytes); auto batch = cursor.Next();) { ... }
//
// Iteration stops at the end of the buffer, at a truncated batch (which is normal in a fetch response), or at
// a malformed batch. Use status() and rest() to distinguish these cases.
class BatchCursor {
 public:
  explicit BatchCursor(std::string_view bytes) : rest_(bytes) {}

  std::optional<RecordBatchView> Next();

  // Returns the bytes that Next() has not consumed.
  std::string_view rest() const { return rest_; }
  // Returns an error if rest() starts with a malformed batch. A truncated batch is not an error.
  const absl::Status& status() const { return status_; }

 private:
  std::string_view rest_;
  absl::Status status_;
};

// These functions modify a batch in place. `batch` must point to the first byte of a batch whose length has
// been checked.
void SetBaseOffset(char* batch, Offset offset);
void SetPartitionLeaderEpoch(char* batch, LeaderEpoch epoch);
// Sets the timestamp type to LogAppendTime, so that every record has the timestamp `timestamp_ms`. Recomputes
// the CRC.
void SetLogAppendTime(char* batch, int64_t timestamp_ms);
// Sets the timestamp type to CreateTime and the max timestamp to `max_timestamp_ms`. Recomputes the CRC.
void SetCreateTime(char* batch, int64_t max_timestamp_ms);

}  // namespace dohle::kafka
