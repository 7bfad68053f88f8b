#include "broker/storage/batch_validator.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "lib/base/check.h"
#include "lib/kafka/compressor.h"
#include "lib/kafka/endian.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch.h"

namespace dohle::storage {
namespace {

constexpr int16_t kFirstZstdVersion = 7;
constexpr size_t kMaxRecordErrors = 100;
constexpr size_t kShownRecordErrors = 3;
// The minimum length of a batch in any format, which is Kafka's LegacyRecord.RECORD_OVERHEAD_V0.
constexpr int32_t kMinBatchLength = 14;

using kafka::ErrorCode;
using kafka::RecordBatchView;

// Decodes the zigzag varints of a record. Unlike those of kafka::Reader, its methods are inline and have a
// fast path for short numbers, because each record contains at least six of them.
//
// It consumes values from the front of `bytes`, which must outlive the reader. After the first malformed or
// incomplete value, ok() returns false permanently, so the caller can check it once at the end.
class VarintReader {
 public:
  explicit VarintReader(std::string_view bytes) : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  [[gnu::always_inline]] int32_t Varint() {
    const int64_t value = Read<5>();
    if (value < INT32_MIN || value > INT32_MAX) [[unlikely]]
      ok_ = false;
    return static_cast<int32_t>(value);
  }
  [[gnu::always_inline]] int64_t Varlong() { return Read<10>(); }
  std::string_view Raw(int64_t size) {
    if (size < 0 || size > end_ - at_) [[unlikely]] {
      ok_ = false;
      return {};
    }
    const std::string_view bytes(at_, static_cast<size_t>(size));
    at_ += size;
    return bytes;
  }
  bool ok() const { return ok_; }
  bool empty() const { return at_ == end_; }

 private:
  struct Decoded {
    uint64_t bits;
    const char* next;  // Null if the number is malformed or incomplete.
  };

  template <int kMaxBytes>
  [[gnu::always_inline]] int64_t Read() {
    uint64_t bits = 0;
    // Most numbers in a record need one byte, and nearly all others need two.
    if (at_ != end_ && static_cast<uint8_t>(at_[0]) < 0x80) [[likely]] {
      bits = static_cast<uint8_t>(*at_++);
    } else if (end_ - at_ >= 2 && static_cast<uint8_t>(at_[1]) < 0x80) [[likely]] {
      bits = (static_cast<uint8_t>(at_[0]) & 0x7fu) | (uint64_t{static_cast<uint8_t>(at_[1])} << 7);
      at_ += 2;
    } else {
      const Decoded decoded = DecodeLong(at_, end_, kMaxBytes);
      bits = decoded.bits;
      ok_ = ok_ && decoded.next != nullptr;
      at_ = decoded.next != nullptr ? decoded.next : end_;
    }
    return static_cast<int64_t>(bits >> 1) ^ -static_cast<int64_t>(bits & 1);
  }
  // This function is static, so that the compiler can keep the state of a reader in registers.
  [[gnu::noinline]] static Decoded DecodeLong(const char* at, const char* end, int max_bytes) {
    uint64_t bits = 0;
    for (int i = 0; i < max_bytes && at != end; ++i) {
      const auto byte = static_cast<uint8_t>(*at++);
      bits |= uint64_t{byte & 0x7fu} << (7 * i);
      if ((byte & 0x80) == 0) return {bits, at};
    }
    return {0, nullptr};
  }

  const char* at_;
  const char* end_;
  bool ok_ = true;
};

struct WalkedRecord {
  int64_t timestamp_delta = 0;
  int32_t offset_delta = 0;
  bool has_key = false;
  std::string_view key;
};

// Calls `visit(index, record)` for each of the `count` records in `payload`. Returns null on success, and
// otherwise a static string that describes the error. This loop is the cost of each record in a Produce request, so
// it does only the work that is needed to reject malformed records. Kafka also checks every record.
template <typename Visitor>
const char* WalkRecords(std::string_view payload, int32_t count, Visitor visit) {
  VarintReader all(payload);
  for (int32_t i = 0; i < count; ++i) {
    const int32_t size = all.Varint();
    VarintReader record(all.Raw(size));
    WalkedRecord walked;
    record.Raw(1);  // attributes, unused
    walked.timestamp_delta = record.Varlong();
    walked.offset_delta = record.Varint();
    const int32_t key_size = record.Varint();
    walked.has_key = key_size >= 0;
    if (key_size > 0) walked.key = record.Raw(key_size);
    const int32_t value_size = record.Varint();
    if (value_size > 0) record.Raw(value_size);
    const int32_t headers = record.Varint();
    for (int32_t h = 0; h < headers && record.ok(); ++h) {
      record.Raw(record.Varint());
      const int32_t header_value_size = record.Varint();
      if (header_value_size > 0) record.Raw(header_value_size);
    }
    if (!all.ok() || !record.ok() || headers < 0) [[unlikely]]
      return "malformed record";
    if (!record.empty()) [[unlikely]]
      return "record is longer than its content";
    visit(i, walked);
  }
  return all.empty() ? nullptr : "unexpected bytes after the last record";
}

// Applies the rules for single records, and collects the errors in `result`.
struct RecordChecks {
  const LogConfig& config;
  int64_t now_ms;
  bool batch_has_append_time;
  ValidationResult& result;
  const TopicPartition& partition;
  size_t max_decompressed_bytes;
  KeyScan* key_scan = nullptr;  // It is null unless the topic keeps the order of its keys.
  int64_t max_timestamp = -1;
  bool wrong_timestamp = false;
  bool has_keys = false;
  size_t error_count = 0;  // Includes the errors that exceed kMaxRecordErrors.

  // The message is formatted only if it is reported, because a batch can have millions of invalid records.
  template <typename... Args>
  [[gnu::noinline]] void Reject(int32_t index, bool timestamp, fmt::format_string<Args...> format,
                                Args&&... args) {
    wrong_timestamp = wrong_timestamp || timestamp;
    ++error_count;
    if (result.record_errors.size() < kMaxRecordErrors)
      result.record_errors.push_back({index, fmt::format(format, std::forward<Args>(args)...)});
    result.error = wrong_timestamp ? ErrorCode::kInvalidTimestamp : ErrorCode::kInvalidRecord;
  }

  void CheckRecord(int32_t index, int64_t timestamp, bool has_key) {
    max_timestamp = std::max(max_timestamp, timestamp);
    has_keys |= has_key;
    const bool plainly_valid = timestamp >= oldest && timestamp <= newest &&
                               (has_key || !config.cleanup_compact) && !batch_has_append_time;
    if (!plainly_valid) [[unlikely]]
      CheckUnusualRecord(index, timestamp, has_key);
  }

  [[gnu::noinline]] void CheckUnusualRecord(int32_t index, int64_t timestamp, bool has_key) {
    if (config.cleanup_compact && !has_key) [[unlikely]] {
      ++result.records_without_key;
      Reject(index, false, "Compacted topic cannot accept message without key in topic partition {}-{}",
             partition.topic, partition.partition.value());
      return;
    }
    if (config.timestamp_type == TimestampType::kCreateTime && timestamp != kafka::kNoTimestamp) {
      const bool in_range = timestamp >= oldest && timestamp <= newest;
      if (!in_range) [[unlikely]]
        Reject(index, true,
               "Timestamp {} of message with offset {} is out of range. The timestamp should be within "
               "[{}, {}]",
               int64_t{timestamp}, int32_t{index}, oldest, newest);
    } else if (batch_has_append_time) [[unlikely]] {
      Reject(index, true,
             "Invalid timestamp type in message. Producer should not set timestamp type to LogAppendTime.");
    }
  }

  int64_t oldest = config.message_timestamp_before_max_ms > now_ms + (INT64_MAX >> 1)
                       ? INT64_MIN
                       : now_ms - config.message_timestamp_before_max_ms;
  int64_t newest = config.message_timestamp_after_max_ms > INT64_MAX - now_ms
                       ? INT64_MAX
                       : now_ms + config.message_timestamp_after_max_ms;
};

void Fail(ValidationResult& result, ErrorCode error, std::string message) {
  result.error = error;
  result.message = std::move(message);
}

// Records an error that Kafka's LogValidator detects during the append. Kafka's response to such an error
// contains the log start offset.
void FailInLog(ValidationResult& result, ErrorCode error, std::string message) {
  Fail(result, error, std::move(message));
  result.include_log_start_in_response = true;
}

// Records that the bytes cannot be parsed as a batch at all. Kafka's response then contains the message.
void FailFraming(ValidationResult& result, std::string message) {
  Fail(result, ErrorCode::kCorruptMessage, std::move(message));
  result.include_message_in_response = true;
}

// Returns the batch if `bytes` contain exactly one complete batch of format v2. Otherwise, it stores the
// error in `result`.
std::optional<RecordBatchView> ParseSingleBatch(std::string_view bytes, int16_t version,
                                                ValidationResult& result) {
  auto batch = RecordBatchView::Parse(bytes);
  if (!batch.ok()) {
    const auto magic = bytes.size() > 16 ? static_cast<int8_t>(bytes[16]) : int8_t{2};
    if (batch.status().code() == absl::StatusCode::kOutOfRange) {
      Fail(result, ErrorCode::kInvalidRecord,
           fmt::format("Produce requests with version {} must have at least one record batch per partition",
                       version));
    } else if (magic == 0 || magic == 1) {
      Fail(result, ErrorCode::kInvalidRecord,
           fmt::format(
               "Produce requests with version {} are only allowed to contain record batches with magic "
               "version 2",
               version));
    } else if (magic != kafka::kBatchMagic) {
      FailFraming(result, fmt::format("Invalid magic found in record: {}", magic));
      result.unknown_magic = true;
    } else if (const auto length = kafka::LoadBigEndian<int32_t>(bytes.data() + sizeof(int64_t));
               length < kMinBatchLength) {
      FailFraming(result, fmt::format("Record size {} is less than the minimum record overhead ({})", length,
                                      kMinBatchLength));
    } else {
      Fail(result, ErrorCode::kCorruptMessage, std::string(batch.status().message()));
    }
    return std::nullopt;
  }
  if (bytes.size() - batch->size() >= kafka::kBatchPrefixSize &&
      RecordBatchView::Parse(bytes.substr(batch->size())).ok()) {
    Fail(result, ErrorCode::kInvalidRecord,
         fmt::format(
             "Produce requests with version {} are only allowed to contain exactly one record batch per "
             "partition",
             version));
    return std::nullopt;
  }
  return *batch;
}

bool CheckHeader(const RecordBatchView& batch, const LogConfig& config, int16_t version,
                 ValidationResult& result) {
  const std::optional<kafka::Codec> codec = batch.codec();
  if (!codec) {
    FailInLog(result, ErrorCode::kUnknownServerError,
              fmt::format("Unknown compression type id: {}", batch.attributes() & 7));
  } else if (*codec == kafka::Codec::kZstd && version < kFirstZstdVersion) {
    Fail(result, ErrorCode::kUnsupportedCompressionType,
         fmt::format("Produce requests with version {} are not allowed to use ZStandard compression",
                     version));
  } else if (batch.base_offset().value() != 0) {
    FailInLog(result, ErrorCode::kInvalidRecord,
              fmt::format("The baseOffset of the record batch should be 0, but it is {}",
                          batch.base_offset().value()));
  } else if (batch.size() > static_cast<size_t>(config.max_message_bytes)) {
    Fail(result, ErrorCode::kMessageTooLarge,
         fmt::format("The record batch size is {} bytes which exceeds the maximum configured value of {}.",
                     batch.size(), config.max_message_bytes));
  } else if (!batch.CrcMatches()) {
    Fail(result, ErrorCode::kCorruptMessage, fmt::format("Record is corrupt (stored crc = {})", batch.crc()));
  } else if (batch.is_control()) {
    FailInLog(result, ErrorCode::kInvalidRecord, "Clients are not allowed to write control records");
  } else if (absl::Status header = kafka::CheckProducedHeader(batch); !header.ok()) {
    FailInLog(result, ErrorCode::kInvalidRecord, std::string(header.message()));
  }
  return result.ok();
}

// Checks the records of an uncompressed batch without copying them. The other topics do not pay for
// `kScansKeys`.
template <bool kScansKeys>
bool WalkPlainRecords(const RecordBatchView& batch, RecordChecks& checks) {
  // The sum is unsigned because a client's delta could overflow it.
  const auto base = static_cast<uint64_t>(batch.base_timestamp());
  const bool append_time = checks.batch_has_append_time;
  const int64_t append_time_ms = batch.max_timestamp();
  const char* wrong_offset = nullptr;
  const char* wrong =
      WalkRecords(batch.payload(), batch.record_count(), [&](int32_t i, const WalkedRecord& record) {
        if (record.offset_delta != i) wrong_offset = "record offsets are not consecutive";
        const auto create_time_ms =
            static_cast<int64_t>(base + static_cast<uint64_t>(record.timestamp_delta));
        checks.CheckRecord(i, append_time ? append_time_ms : create_time_ms, record.has_key);
        if (kScansKeys && record.has_key) checks.key_scan->Add(record.key);
      });
  if (wrong == nullptr) wrong = wrong_offset;
  if (wrong == nullptr) return true;
  FailInLog(checks.result, ErrorCode::kInvalidRecord, fmt::format("Found invalid record: {}", wrong));
  return false;
}

bool WalkPlain(const RecordBatchView& batch, RecordChecks& checks) {
  return checks.key_scan == nullptr ? WalkPlainRecords<false>(batch, checks)
                                    : WalkPlainRecords<true>(batch, checks);
}

// Checks the records of a compressed batch, and writes their decompressed bytes to `copy` unless it is null.
bool WalkCompressed(const RecordBatchView& batch, RecordChecks& checks, kafka::Compressor* copy) {
  ValidationResult& result = checks.result;
  auto reader = kafka::RecordReader::Open(batch, checks.max_decompressed_bytes);
  if (!reader.ok()) {
    FailInLog(result, ErrorCode::kUnknownServerError, std::string(reader.status().message()));
    return false;
  }
  reader->CopyDecompressedBytesTo(copy);
  reader->LimitRecordSize(checks.config.max_decompressed_message_bytes);
  if (checks.key_scan == nullptr) {
    kafka::RecordOutline record;
    for (int32_t index = 0; reader->Skim(&record); ++index)
      checks.CheckRecord(index, record.timestamp_ms, record.has_key);
  } else {
    kafka::Record record;
    for (int32_t index = 0; reader->Next(&record); ++index) {
      checks.CheckRecord(index, record.timestamp_ms, record.key.has_value());
      if (record.key.has_value()) checks.key_scan->Add(*record.key);
    }
  }
  result.decompressed_bytes = reader->decompressed_bytes();
  if (reader->status().ok()) return true;
  if (absl::IsResourceExhausted(reader->status())) {
    Fail(result, ErrorCode::kMessageTooLarge,
         fmt::format("The records of the batch exceed {} bytes after decompression. Send smaller batches.",
                     checks.max_decompressed_bytes));
    result.include_message_in_response = true;
    result.exceeded_decompression_limit = true;
    return false;
  }
  FailInLog(result,
            reader->decompression_failed() ? ErrorCode::kUnknownServerError : ErrorCode::kInvalidRecord,
            std::string(reader->status().message()));
  return false;
}

// Returns a batch with the header of `original` and with `payload`, which is compressed with `codec`.
std::string WithPayload(const RecordBatchView& original, kafka::Codec codec, std::string_view payload,
                        int64_t max_timestamp_ms) {
  constexpr size_t kLengthPosition = 8;
  constexpr size_t kAttributesPosition = 21;
  std::string batch(original.bytes().substr(0, kafka::kBatchHeaderSize));
  batch += payload;
  const int attributes = static_cast<int>(codec) | (original.attributes() & kafka::kTransactionalBit);
  kafka::StoreBigEndian(batch.data() + kLengthPosition,
                        static_cast<int32_t>(batch.size() - kafka::kBatchPrefixSize));
  kafka::StoreBigEndian(batch.data() + kAttributesPosition, static_cast<int16_t>(attributes));
  kafka::SetCreateTime(batch.data(), max_timestamp_ms);
  return batch;
}

// Checks the records and compresses them with `target`. Their encoding does not depend on the codec, so their
// bytes pass from one codec to the other unchanged.
bool Recompress(const RecordBatchView& batch, kafka::Codec target, const LogConfig& config,
                RecordChecks& checks) {
  // CheckHeader() has verified that a batch, and therefore its header, fits into max.message.bytes.
  DOHLE_CHECK(static_cast<size_t>(config.max_message_bytes) >= kafka::kBatchHeaderSize);
  const size_t max_payload_bytes = static_cast<size_t>(config.max_message_bytes) - kafka::kBatchHeaderSize;
  kafka::Compressor compressor(target, CompressionLevel(config, target), max_payload_bytes);
  if (batch.codec() == kafka::Codec::kNone) {
    if (!WalkPlain(batch, checks)) return false;
    compressor.Write(batch.payload());
  } else if (!WalkCompressed(batch, checks, &compressor)) {
    return false;
  }
  ValidationResult& result = checks.result;
  const absl::StatusOr<std::string> payload = compressor.Finish();
  if (absl::IsOutOfRange(payload.status())) {
    Fail(result, ErrorCode::kMessageTooLarge,
         fmt::format("The record batch exceeds {} bytes after compression with {}", config.max_message_bytes,
                     kafka::Name(target)));
    return false;
  }
  if (!payload.ok()) {
    Fail(result, ErrorCode::kInvalidRecord, std::string(payload.status().message()));
    return false;
  }
  result.rewritten = WithPayload(batch, target, *payload, checks.max_timestamp);
  result.batch = {result.rewritten.data(), result.rewritten.size()};
  return true;
}

// Builds the error message with the wording of Kafka's LogValidator and RecordError.
std::string RejectionSummary(const RecordChecks& checks) {
  const std::vector<RecordError>& errors = checks.result.record_errors;
  if (checks.wrong_timestamp) return "One or more records have been rejected due to invalid timestamp";
  std::string shown;
  for (size_t i = 0; i < std::min(errors.size(), kShownRecordErrors); ++i) {
    shown += fmt::format("{}RecordError(batchIndex={}, message='{}')", i == 0 ? "" : ", ",
                         errors[i].batch_index, errors[i].message);
  }
  return fmt::format(
      "One or more records have been rejected due to {} record errors in total, and only showing the first "
      "three errors at most: [{}]",
      checks.error_count, shown);
}

}  // namespace

kafka::Codec TargetCodec(CompressionPolicy policy, kafka::Codec source) {
  return policy == CompressionPolicy::kProducer ? source : static_cast<kafka::Codec>(policy);
}

ValidationResult ValidateProduced(std::span<char> records, const LogConfig& config, int16_t produce_version,
                                  int64_t now_ms, const TopicPartition& partition,
                                  size_t max_decompressed_bytes, int32_t key_samples) {
  ValidationResult result;
  const std::optional<RecordBatchView> batch =
      ParseSingleBatch({records.data(), records.size()}, produce_version, result);
  if (!batch || !CheckHeader(*batch, config, produce_version, result)) return result;
  result.batch = records.first(batch->size());
  result.record_count = batch->record_count();
  RecordChecks checks{config, now_ms,    batch->timestamp_type() == kafka::TimestampType::kLogAppendTime,
                      result, partition, max_decompressed_bytes};
  std::optional<KeyScan> key_scan;
  if (config.key_order.has_value())
    checks.key_scan = &key_scan.emplace(*config.key_order, partition.partition, key_samples, result.keys);
  const kafka::Codec source = *batch->codec();
  const kafka::Codec target = TargetCodec(config.compression, source);
  const bool read = target != source                ? Recompress(*batch, target, config, checks)
                    : source == kafka::Codec::kNone ? WalkPlain(*batch, checks)
                                                    : WalkCompressed(*batch, checks, nullptr);
  DOHLE_CHECK(result.ok() == (read && result.record_errors.empty()));
  if (!read) return result;
  result.has_keys = checks.has_keys;
  if (!result.record_errors.empty()) {
    result.message = RejectionSummary(checks);
    result.include_message_in_response = true;
    result.include_log_start_in_response = true;
    return result;
  }
  // The time index is built from the maximum timestamp, so the value that the producer sent is corrected if
  // it is wrong.
  const bool trusted = !checks.batch_has_append_time && batch->max_timestamp() == checks.max_timestamp;
  if (result.rewritten.empty() && config.timestamp_type == TimestampType::kCreateTime && !trusted)
    kafka::SetCreateTime(result.batch.data(), checks.max_timestamp);
  return result;
}

}  // namespace dohle::storage
