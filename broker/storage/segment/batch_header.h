// Defines the decoded header of a stored record batch. The log uses it to index, check and replay batches
// without reading their records. The binary format is implemented by kafka::RecordBatchView.
#pragma once

#include <cstdint>
#include <string_view>

#include "lib/base/ids.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/record_batch.h"

namespace dohle::storage {

inline constexpr size_t kBatchHeaderBytes = kafka::kBatchHeaderSize;
// The size of the base offset and the length field, which the length does not include.
inline constexpr size_t kBatchOverheadBytes = kafka::kBatchPrefixSize;

struct BatchHeader {
  Offset base_offset;
  int32_t length = 0;
  LeaderEpoch leader_epoch;
  int8_t magic = 0;
  int16_t attributes = 0;
  int32_t last_offset_delta = 0;
  int64_t base_timestamp = 0;
  int64_t max_timestamp = 0;
  ProducerId producer_id;
  ProducerEpoch producer_epoch;
  int32_t base_sequence = 0;
  int32_t record_count = 0;

  // Returns the size of the whole batch in bytes.
  int64_t size() const { return int64_t{length} + static_cast<int64_t>(kBatchOverheadBytes); }
  Offset last_offset() const { return base_offset + last_offset_delta; }
  Offset next_offset() const { return base_offset + last_offset_delta + 1; }
  int codec() const { return attributes & kafka::kCodecMask; }
  bool log_append_time() const { return (attributes & kafka::kLogAppendTimeBit) != 0; }
  bool transactional() const { return (attributes & kafka::kTransactionalBit) != 0; }
  // Returns whether the coordinator of `topic` has asked all replicas to flush this batch.
  bool must_be_durable(std::string_view topic) const {
    return producer_id == kNoProducerId && base_sequence == kafka::kDurableBatchSequence &&
           kafka::IsInternalTopic(topic);
  }
  bool control() const { return (attributes & kafka::kControlBit) != 0; }
  bool has_delete_horizon() const { return (attributes & kafka::kDeleteHorizonBit) != 0; }  // KIP-534
  bool has_producer() const { return producer_id.value() >= 0; }
  // Returns the sequence number of the last record, or -1 if the batch has none. Sequence numbers wrap from
  // INT32_MAX to 0.
  int32_t last_sequence() const {
    return base_sequence < 0 ? -1 : kafka::AddToSequence(base_sequence, last_offset_delta);
  }
  // Returns true if this could be the header of a stored batch of format v2. It does not check the records or
  // the CRC. The offsets of a plausible batch do not overflow.
  bool plausible() const {
    return magic == kafka::kBatchMagic && size() >= static_cast<int64_t>(kBatchHeaderBytes) &&
           base_offset.value() >= 0 && last_offset_delta >= 0 &&
           last_offset_delta < INT64_MAX - base_offset.value();
  }
};

// Decodes the header at `bytes`, which must point to at least kBatchHeaderBytes bytes.
inline BatchHeader DecodeBatchHeader(const char* bytes) {
  const kafka::RecordBatchView view(std::string_view(bytes, kBatchHeaderBytes));
  BatchHeader header;
  header.base_offset = view.base_offset();
  header.length = view.length();
  header.leader_epoch = view.partition_leader_epoch();
  header.magic = view.magic();
  header.attributes = view.attributes();
  header.last_offset_delta = view.last_offset_delta();
  header.base_timestamp = view.base_timestamp();
  header.max_timestamp = view.max_timestamp();
  header.producer_id = view.producer_id();
  header.producer_epoch = view.producer_epoch();
  header.base_sequence = view.base_sequence();
  header.record_count = view.record_count();
  return header;
}

// Returns true if the CRC of `batch` is correct. `batch` must be complete.
inline bool BatchCrcMatches(std::string_view batch) { return kafka::RecordBatchView(batch).CrcMatches(); }

}  // namespace dohle::storage
