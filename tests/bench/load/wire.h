// Encodes the few requests that the load generator sends, and parses their responses. This code deliberately
// uses lib/kafka only for compression, so that a bug in its encoding cannot go unnoticed by affecting both sides. All
// requests use flexible versions (KIP-482) and start with their four-byte size.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "lib/kafka/compression.h"

namespace dohle::bench {

// The position of the correlation id in every request, after the size, the API key and the version.
inline constexpr size_t kCorrelationAt = 8;

// The positions of two fields in a record batch, and the size of its header.
inline constexpr size_t kAttributesAt = 21;
inline constexpr size_t kRecordCountAt = 57;
inline constexpr size_t kBatchHeaderBytes = 61;

// Appends big-endian integers, varints and strings to a buffer.
class Writer {
 public:
  void I8(int8_t v) { out_.push_back(static_cast<char>(v)); }
  void I16(int16_t v) { BigEndian(static_cast<uint64_t>(v), 2); }
  void I32(int32_t v) { BigEndian(static_cast<uint64_t>(v), 4); }
  void I64(int64_t v) { BigEndian(static_cast<uint64_t>(v), 8); }
  void UVarint(uint64_t v);
  void Varint(int64_t v) { UVarint((static_cast<uint64_t>(v) << 1) ^ static_cast<uint64_t>(v >> 63)); }
  void Bytes(std::string_view v) { out_.append(v); }
  void CompactString(std::string_view v) {
    UVarint(v.size() + 1);
    Bytes(v);
  }
  void NoTags() { I8(0); }
  // These are the encodings of the versions before KIP-482.
  void String(std::string_view v) {
    I16(static_cast<int16_t>(v.size()));
    Bytes(v);
  }
  void SizedBytes(std::string_view v) {
    I32(static_cast<int32_t>(v.size()));
    Bytes(v);
  }

  size_t size() const { return out_.size(); }
  std::string Take() { return std::move(out_); }

 private:
  void BigEndian(uint64_t v, int bytes);
  std::string out_;
};

// These functions overwrite the bytes at position `at` with a big-endian integer. The bytes must exist.
void PutI32(std::string& bytes, size_t at, int32_t v);
void PutI64(std::string& bytes, size_t at, int64_t v);

// Reads the encodings of Writer from a buffer, which must outlive this object. A read past the end returns
// zero or an empty view, and makes ok() return false.
class Reader {
 public:
  explicit Reader(std::string_view in) : in_(in) {}
  int8_t I8() { return static_cast<int8_t>(BigEndian(1)); }
  int16_t I16() { return static_cast<int16_t>(BigEndian(2)); }
  int32_t I32() { return static_cast<int32_t>(BigEndian(4)); }
  int64_t I64() { return static_cast<int64_t>(BigEndian(8)); }
  uint64_t UVarint();
  std::string_view Bytes(size_t n);
  // These three functions return a null value as empty.
  std::string_view CompactString();
  std::string_view String();
  std::string_view SizedBytes();
  void SkipTags();

  bool ok() const { return ok_; }
  size_t position() const { return at_; }

 private:
  uint64_t BigEndian(size_t n);
  std::string_view in_;
  size_t at_ = 0;
  bool ok_ = true;
};

// Returns an uncompressed version 2 record batch with `records` records. Each has no key, a value of
// `value_bytes` bytes, and the timestamp `now_ms`.
std::string RecordBatch(int records, int value_bytes, int64_t now_ms);
// Returns such a batch with as many records as fit into `batch_bytes`, but with at least one.
std::string RecordBatchOfSize(size_t batch_bytes, int value_bytes, int64_t now_ms);
// Returns a batch whose records have different keys of 16 bytes, which count towards `record_bytes`. The Java client
// would put all of them into the first of `partitions` partitions. The keys are numbered from `first_key` on.
std::string KeyedBatch(int records, int record_bytes, int32_t partitions, int64_t now_ms,
                       int64_t first_key = 0);
// Returns a batch with one record for each of `values`, compressed with `codec`.
std::string CompressedBatch(std::span<const std::string> values, kafka::Codec codec, int64_t now_ms);
// Returns whether `batch` has a complete header whose CRC matches its content.
bool HasValidCrc(std::string_view batch);

struct ProducerIdAndEpoch {
  int64_t id = -1;
  int16_t epoch = -1;
};
// Returns a transactional batch with one such record and the sequence number 0.
std::string TransactionalBatch(ProducerIdAndEpoch producer, int value_bytes, int64_t now_ms);

// An encoded request, with the positions of the fields that the caller can change before it is sent again.
struct Request {
  std::string bytes;
  size_t partition_at = 0;
  size_t offset_at = 0;  // It is set only for Fetch.
};

// Returns a Produce v9 request with one batch for one partition.
Request ProduceRequest(std::string_view topic, int32_t partition, int16_t acks, std::string_view batch);
// Returns a Fetch v12 request for one partition, which uses no fetch session and does not wait for records.
Request FetchRequest(std::string_view topic, int32_t partition, int64_t offset, int32_t max_bytes);
// Returns a CreateTopics v7 request for one topic with a replication factor of 1.
Request CreateTopicRequest(std::string_view topic, int32_t partitions);
// Returns a DeleteTopics v6 request for one topic.
Request DeleteTopicRequest(std::string_view topic);
// Returns a Metadata v12 request for one topic, or for no topic if `topic` is empty.
Request MetadataRequest(std::string_view topic);
// Returns an ApiVersions v3 request.
Request ApiVersionsRequest();

// Returns a FindCoordinator v3 request for a transactional id.
Request FindTransactionCoordinatorRequest(std::string_view transactional_id);
// Returns an InitProducerId v4 request of a new producer.
Request InitProducerIdRequest(std::string_view transactional_id);
// Returns a Produce v12 request with acks=all, which adds the partitions to the transaction and writes the same
// batch to each of them.
Request TransactionalProduceRequest(std::string_view transactional_id, std::string_view topic,
                                    std::span<const int32_t> partitions, std::string_view batch);
// Returns an EndTxn v5 request that commits.
Request CommitRequest(std::string_view transactional_id, ProducerIdAndEpoch producer);

// The error code that the parsers below report for a malformed or truncated response.
inline constexpr int16_t kNoAnswer = 32767;
// These functions return the first Kafka error code in a response about one topic. Here and below,
// `frame` is the response without its size prefix.
int16_t ProduceError(std::string_view frame);
int16_t CreateTopicError(std::string_view frame);
int16_t DeleteTopicError(std::string_view frame);

struct CoordinatorResponse {
  int16_t error = kNoAnswer;
  int port = 0;
};
CoordinatorResponse ParseFindCoordinator(std::string_view frame);

struct ProducerResponse {
  int16_t error = kNoAnswer;
  ProducerIdAndEpoch producer;  // The next transaction uses these values.
};
// Parses the response to InitProducerIdRequest() or CommitRequest(), which have the same fields.
ProducerResponse ParseProducerResponse(std::string_view frame);

struct FetchAnswer {
  int64_t high_watermark = 0;
  int16_t error = kNoAnswer;
  std::string_view records;
  int64_t next_offset = -1;  // The offset after the last complete batch in `records`, or -1 if there is none.
};
// Parses the response to FetchRequest(). The result's `records` point into `frame`.
FetchAnswer ParseFetch(std::string_view frame);

struct MetadataAnswer {
  int16_t error = kNoAnswer;
  size_t brokers = 0;
  size_t partitions = 0;  // The number of partitions of the requested topic.
  size_t leaderless = 0;  // The number of those partitions that have no leader or are led by `gone`.
};
// Parses the response to MetadataRequest(). `gone` is the id of a broker that does not count as a leader.
MetadataAnswer ParseMetadata(std::string_view frame, int32_t gone = -1);

}  // namespace dohle::bench
