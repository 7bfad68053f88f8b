// Validates the records of one partition in a Produce request, before the partition's lane is entered. The
// functions perform no I/O and are thread-safe.
//
// The checks and their errors are those of Kafka's LogValidator and ProduceRequest.validateRecords. The input
// must be exactly one complete batch of format v2 with a valid size, CRC and record count. Trailing bytes
// that do not form a second batch are ignored. The records of the batch must be well-formed, have acceptable
// timestamps, and have keys if the topic is compacted.
//
// A batch that can be stored as it arrived stays in the request's buffer. A batch whose codec differs from
// the topic's is recompressed.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/key_scan.h"
#include "broker/storage/log_config.h"
#include "lib/base/ids.h"
#include "lib/kafka/compression.h"
#include "lib/kafka/error_code.h"

namespace dohle::storage {

// The records of a produced batch may decompress to at most this many bytes. The limit bounds the time for
// one batch, and the memory of the cleaner, which holds one whole record.
inline constexpr size_t kMaxProducedBatchBytes = size_t{256} << 20;

// Describes one rejected record. `batch_index` is the record's position in its batch.
struct RecordError {
  int32_t batch_index = 0;
  std::string message;
};

struct ValidationResult {
  ValidationResult() = default;
  // The result cannot be copied, because `batch` may point into `rewritten`.
  ValidationResult(ValidationResult&&) = default;
  ValidationResult& operator=(ValidationResult&&) = default;

  // The error for the client. It is kCorruptMessage, kInvalidRecord, kMessageTooLarge, kInvalidTimestamp or
  // kUnsupportedCompressionType. As in Kafka, it is kUnknownServerError if decompression fails.
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::string message;
  // True if the response should contain `message`. Kafka includes a message only for some errors.
  bool include_message_in_response = false;
  // True if the response should contain the log start offset. Kafka includes it for the errors that it
  // detects while it appends.
  bool include_log_start_in_response = false;
  std::vector<RecordError> record_errors;  // The first invalid records. Their number is limited.
  bool unknown_magic = false;              // True if the batch has an unknown format version.
  int32_t records_without_key = 0;         // The number of keyless records that a compacted topic rejected.
  // The batch to append. It points into the request's buffer or into `rewritten`.
  std::span<char> batch;
  std::string rewritten;
  int32_t record_count = 0;
  bool has_keys = false;  // True if at least one record has a key, which may be empty.
  ScannedKeys keys;       // It is filled in only if the topic keeps the order of its keys.
  size_t decompressed_bytes = 0;
  // If this is true, the error is kMessageTooLarge, and the records are unchanged.
  bool exceeded_decompression_limit = false;

  bool ok() const { return error == kafka::ErrorCode::kNone; }
};

// Returns the codec in which a topic with `policy` stores a batch that was produced with `source`.
kafka::Codec TargetCodec(CompressionPolicy policy, kafka::Codec source);

// Validates `records`, and may change their maximum timestamp, timestamp type and CRC in place. `now_ms` is the
// time on the wall clock, which limits the acceptable timestamps.
// Validation stops when it has decompressed more than `max_decompressed_bytes`. Decompressed records are
// never held in memory, apart from the codec's window, and from one record if the topic keeps the order of
// its keys. For such a topic, the first `key_samples` keys are compared with all partitioners.
ValidationResult ValidateProduced(std::span<char> records, const LogConfig& config, int16_t produce_version,
                                  int64_t now_ms, const TopicPartition& partition,
                                  size_t max_decompressed_bytes = kMaxProducedBatchBytes,
                                  int32_t key_samples = 1);

}  // namespace dohle::storage
