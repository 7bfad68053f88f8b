// Judges the records of one partition in a produce request, before the partition's lane is entered. Pure.
//
// What Kafka's LogValidator and ProduceRequest.validateRecords check, with their answers: one whole batch of
// format v2, sizes, CRC, counts, timestamps, keys on compacted topics, well-formed records. A batch that may
// be stored as it came is left where it is; one whose codec differs from the topic's is written anew.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/log_config.h"
#include "lib/base/ids.h"
#include "lib/kafka/compression.h"

namespace dohle::storage {

// The records of a produced batch may decompress to at most this many bytes. The limit bounds the time for
// one batch, and the memory of the cleaner, which holds one whole record.
inline constexpr size_t kMaxProducedBatchBytes = size_t{256} << 20;

// Kafka's errors of the same names.
enum class ValidationError : uint8_t {
  kNone,
  kCorruptMessage,
  kInvalidRecord,
  kMessageTooLarge,
  kInvalidTimestamp,
  kUnsupportedCompressionType,
  kUnknownServerError,  // what Kafka has no error for: bytes that their codec can't read
};

struct RecordError {
  int32_t batch_index = 0;
  std::string message;
};

struct ValidationResult {
  ValidationResult() = default;
  ValidationResult(ValidationResult&&) = default;  // `batch` may view `rewritten`: never copied
  ValidationResult& operator=(ValidationResult&&) = default;

  ValidationError error = ValidationError::kNone;
  std::string message;
  // Kafka answers its message for some of its refusals only, and for those that it finds while it appends it
  // tells where the log begins.
  bool message_is_answered = false;
  bool log_start_is_answered = false;
  std::vector<RecordError> record_errors;  // bounded: the first few
  bool unknown_magic = false;              // the batch's format isn't known
  int32_t records_without_key = 0;         // that a compacted topic refused
  // What is to be appended: in the request's buffer, or in `rewritten`.
  std::span<char> batch;
  std::string rewritten;
  int32_t record_count = 0;
  size_t decompressed_bytes = 0;
  // If this is true, the error is kMessageTooLarge, and the records are unchanged.
  bool exceeded_decompression_limit = false;

  bool ok() const { return error == ValidationError::kNone; }
};

// Returns the codec in which a topic with `policy` stores a batch that was produced with `source`.
kafka::Codec TargetCodec(CompressionPolicy policy, kafka::Codec source);

// Validates `records`, and may change their maximum timestamp, timestamp type and CRC in place. `partition`
// is used only in messages. Validation stops when it has decompressed more than `max_decompressed_bytes`.
// Decompressed records are never held in memory, apart from the codec's window.
ValidationResult ValidateProduced(std::span<char> records, const LogConfig& config, int16_t produce_version,
                                  int64_t now_ms, const TopicPartition& partition,
                                  size_t max_decompressed_bytes = kMaxProducedBatchBytes);

}  // namespace dohle::storage
