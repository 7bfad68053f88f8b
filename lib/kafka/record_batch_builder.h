// Builds the record batches that Dohle itself writes, for example for metadata, committed offsets, control
// records and compacted logs.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "lib/base/ids.h"
#include "lib/kafka/compression.h"
#include "lib/kafka/compressor.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch.h"

namespace dohle::kafka {

struct BatchOptions {
  Offset base_offset{0};
  LeaderEpoch partition_leader_epoch = kNoLeaderEpoch;
  Codec codec = Codec::kNone;
  int compression_level = kDefaultCompressionLevel;
  // If set, the batch has the timestamp type LogAppendTime and this timestamp. Otherwise it has CreateTime.
  std::optional<int64_t> log_append_time_ms;
  ProducerId producer_id = kNoProducerId;
  ProducerEpoch producer_epoch{-1};
  int32_t base_sequence = kNoSequence;
  bool transactional = false;
  bool control = false;
  // The time after which compaction may remove tombstones (KIP-534). It replaces the base timestamp.
  std::optional<int64_t> delete_horizon_ms;
};

// The records are compressed while they are added, so a builder never holds a large batch in uncompressed
// form. The class is not thread-safe.
class RecordBatchBuilder {
 public:
  explicit RecordBatchBuilder(const BatchOptions& options)
      : options_(options), compressor_(options.codec, options.compression_level) {}

  // Appends a record at the next offset.
  void Append(int64_t timestamp_ms, std::optional<std::string_view> key,
              std::optional<std::string_view> value, std::span<const RecordHeader> headers = {});
  // Appends a record at `offset`, which must be at least next_offset() and less than 2^31 above the base
  // offset. The process aborts otherwise.
  void AppendAt(Offset offset, int64_t timestamp_ms, std::optional<std::string_view> key,
                std::optional<std::string_view> value, std::span<const RecordHeader> headers = {});
  // Appends a record that was read from another batch. Its offset must satisfy the conditions of AppendAt().
  void AppendCopy(const Record& record);
  // Extends the batch's offset range to `last_offset` without adding a record. Compaction uses this to
  // preserve the range of a batch whose last records were removed. The process aborts if the range would
  // shrink, or if `last_offset` is 2^31 or more above the base offset.
  void ExtendTo(Offset last_offset);

  int32_t count() const { return count_; }
  bool empty() const { return count_ == 0; }
  Offset next_offset() const { return options_.base_offset + (last_delta_ + 1); }
  // Returns the size in bytes that the batch would have without compression.
  size_t size() const { return kBatchHeaderSize + records_bytes_; }

  // Returns the whole batch. Fails if the codec fails or if the records exceed 1 GiB. The builder cannot be
  // used afterwards. A batch without records still covers at least its base offset, and its base timestamp is
  // kNoTimestamp unless `delete_horizon_ms` is set.
  absl::StatusOr<std::string> Build();

 private:
  template <typename Headers>
  void AppendRecord(Offset offset, int64_t timestamp_ms, std::optional<std::string_view> key,
                    std::optional<std::string_view> value, const Headers& headers);

  BatchOptions options_;
  Compressor compressor_;  // An uncompressed batch does not use it.
  std::string records_;    // These bytes have not been passed to the compressor.
  size_t records_bytes_ = 0;
  int32_t count_ = 0;
  int64_t last_delta_ = -1;
  int64_t base_timestamp_ms_ = kNoTimestamp;
  int64_t max_timestamp_ms_ = kNoTimestamp;
};

// Returns an upper bound for the number of bytes that a record adds to an uncompressed batch, for any offset
// and timestamp.
size_t MaxRecordSize(std::optional<std::string_view> key, std::optional<std::string_view> value,
                     std::span<const RecordHeader> headers = {});

}  // namespace dohle::kafka
