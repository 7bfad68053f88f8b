// Builds record batches of format v2 for the storage tests.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/segment/batch_header.h"

namespace dohle::storage::testing {

template <typename T>
void AppendBig(std::string& to, T number) {
  to.resize(to.size() + sizeof(T));
  kafka::StoreBigEndian(to.data() + to.size() - sizeof(T), number);
}

inline void AppendVarint(std::string& to, int64_t value) {
  auto bits = (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
  while (bits >= 0x80) {
    to.push_back(static_cast<char>(bits | 0x80));
    bits >>= 7;
  }
  to.push_back(static_cast<char>(bits));
}

struct TestRecord {
  std::string key;  // An empty string stands for a null key.
  std::string value;
  bool null_value = false;
  int64_t timestamp_ms = 1000;
  int32_t offset_delta = -1;  // With -1, the delta is the record's position in the batch.
};

struct TestBatch {
  Offset base_offset{0};
  LeaderEpoch leader_epoch{0};
  int16_t attributes = 0;
  ProducerId producer_id = kNoProducerId;
  ProducerEpoch producer_epoch{-1};
  int32_t base_sequence = -1;
  std::vector<TestRecord> records;
};

inline std::string EncodeRecords(const TestBatch& batch) {
  const int64_t base_timestamp = batch.records.empty() ? 0 : batch.records.front().timestamp_ms;
  std::string bytes;
  int32_t delta = 0;
  for (const TestRecord& record : batch.records) {
    std::string body(1, '\0');
    AppendVarint(body, record.timestamp_ms - base_timestamp);
    AppendVarint(body, record.offset_delta >= 0 ? record.offset_delta : delta);
    ++delta;
    AppendVarint(body, record.key.empty() ? -1 : static_cast<int64_t>(record.key.size()));
    body += record.key;
    AppendVarint(body, record.null_value ? -1 : static_cast<int64_t>(record.value.size()));
    if (!record.null_value) body += record.value;
    AppendVarint(body, 0);
    AppendVarint(bytes, static_cast<int64_t>(body.size()));
    bytes += body;
  }
  return bytes;
}

// Builds a batch from the encoded `records`, which must already be compressed if the attributes name a codec.
inline std::string Assemble(const TestBatch& batch, std::string_view records) {
  int64_t max_timestamp = -1;
  for (const TestRecord& record : batch.records) max_timestamp = std::max(max_timestamp, record.timestamp_ms);
  std::string bytes;
  AppendBig<int64_t>(bytes, batch.base_offset.value());
  AppendBig<int32_t>(bytes, static_cast<int32_t>(kBatchHeaderBytes - kBatchOverheadBytes + records.size()));
  AppendBig<int32_t>(bytes, batch.leader_epoch.value());
  bytes.push_back(2);
  AppendBig<uint32_t>(bytes, 0);
  AppendBig<int16_t>(bytes, batch.attributes);
  const auto count = static_cast<int32_t>(batch.records.size());
  const int32_t last_delta =
      count > 0 && batch.records.back().offset_delta >= 0 ? batch.records.back().offset_delta : count - 1;
  AppendBig<int32_t>(bytes, last_delta);
  AppendBig<int64_t>(bytes, batch.records.empty() ? 0 : batch.records.front().timestamp_ms);
  AppendBig<int64_t>(bytes, max_timestamp);
  AppendBig<int64_t>(bytes, batch.producer_id.value());
  AppendBig<int16_t>(bytes, batch.producer_epoch.value());
  AppendBig<int32_t>(bytes, batch.base_sequence);
  AppendBig<int32_t>(bytes, count);
  bytes += records;
  kafka::StoreBigEndian<uint32_t>(bytes.data() + 17, kafka::RecordBatchView(bytes).ComputeCrc());
  return bytes;
}

inline std::string Encode(const TestBatch& batch) { return Assemble(batch, EncodeRecords(batch)); }

// Returns a batch of `count` records without keys, whose values have `bytes` bytes each.
inline std::string SimpleBatch(int count, int64_t timestamp_ms = 1000, size_t bytes = 10, char fill = 'v') {
  TestBatch batch;
  for (int i = 0; i < count; ++i)
    batch.records.push_back({.value = std::string(bytes, fill), .timestamp_ms = timestamp_ms + i});
  return Encode(batch);
}

inline std::string ProducerBatchOf(int64_t id, int16_t epoch, int32_t sequence, int count,
                                   bool transactional = false) {
  TestBatch batch;
  batch.producer_id = ProducerId(id);
  batch.producer_epoch = ProducerEpoch(epoch);
  batch.base_sequence = sequence;
  if (transactional) batch.attributes = 16;
  for (int i = 0; i < count; ++i) batch.records.push_back({.value = "v"});
  return Encode(batch);
}

inline std::string MarkerBatch(int64_t id, int16_t epoch, bool abort, int32_t coordinator_epoch = 0) {
  TestBatch batch;
  batch.producer_id = ProducerId(id);
  batch.producer_epoch = ProducerEpoch(epoch);
  batch.attributes = 16 | 32;
  std::string key;
  AppendBig<int16_t>(key, 0);
  AppendBig<int16_t>(key, abort ? 0 : 1);
  std::string value;
  AppendBig<int16_t>(value, 0);
  AppendBig<int32_t>(value, coordinator_epoch);
  batch.records.push_back({.key = key, .value = value});
  return Encode(batch);
}

}  // namespace dohle::storage::testing
