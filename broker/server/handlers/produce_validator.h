// Validates the batches of one Produce request without blocking the event loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "broker/server/api/record_workers.h"
#include "broker/server/network/request_context.h"
#include "broker/storage/batch_validator.h"
#include "lib/env/task.h"

namespace dohle::server {

// Cheap batches are validated on the event loop, and all others on the RecordWorkers. The object also limits
// the bytes that the whole request may decompress. It belongs to the coroutine that serves the request.
class ProduceValidator {
 public:
  // A request may decompress kBaseAllowanceBytes plus kAllowancePerRequestByte times its own size.
  static constexpr uint64_t kBaseAllowanceBytes = uint64_t{1} << 30;
  static constexpr uint64_t kAllowancePerRequestByte = 32;

  // One partition's part of the request. The references must stay valid until the validation has ended.
  // Validation may change the timestamp fields and the CRC in `records`. `now_ms` is the wall time in
  // milliseconds.
  struct Batch {
    std::span<char> records;
    const storage::LogConfig& config;
    const TopicPartition& partition;
    int64_t now_ms;
    int32_t key_samples = 1;  // See storage::ValidateProduced().
  };

  // `context` and `workers` must outlive this object.
  ProduceValidator(RequestContext& context, RecordWorkers& workers)
      : context_(context),
        workers_(workers),
        allowance_bytes_(kBaseAllowanceBytes + kAllowancePerRequestByte * context.frame().size()) {}

  // Returns whether the request has used up its allowance. The caller should reject the remaining batches
  // with an error that makes the producer retry them.
  bool exhausted() const { return decompressed_bytes_ >= allowance_bytes_; }

  // Validates `batch` if that is cheap. Otherwise it returns nothing, and the caller uses ValidateOnWorker().
  std::optional<storage::ValidationResult> TryValidateInline(const Batch& batch);
  // Validates `batch` in the light pool, and again in the heavy pool if it decompresses to more than the
  // light pool allows. Such a batch is rejected instead if it belongs to an internal topic.
  env::Task<storage::ValidationResult> ValidateOnWorker(const Batch& batch);

 private:
  storage::ValidationResult Validate(const Batch& batch, size_t max_decompressed_bytes);

  RequestContext& context_;
  RecordWorkers& workers_;
  const uint64_t allowance_bytes_;
  uint64_t decompressed_bytes_ = 0;
};

}  // namespace dohle::server
