#include "broker/server/handlers/produce_validator.h"

#include <string_view>

#include "broker/server/config/internal_topics.h"
#include "lib/kafka/record_batch.h"

namespace dohle::server {
namespace {

// Each of these limits corresponds to about a millisecond of work in the worst case.
constexpr size_t kMaxInlineUncompressedBytes = size_t{2} << 20;
constexpr size_t kMaxInlineCompressedBytes = size_t{128} << 10;
constexpr size_t kMaxInlineDecompressedBytes = size_t{256} << 10;
// Compressing takes about this many times as long as decompressing.
constexpr size_t kRecompressionCostFactor = 8;
// Above this level, zstd needs several milliseconds even for a small batch.
constexpr int kMaxInlineZstdLevel = 9;

struct ValidationPlan {
  bool try_inline = true;
  size_t cost_factor = 1;  // The limits for decompressed bytes are divided by this factor.
};

ValidationPlan PlanValidation(const ProduceValidator::Batch& batch) {
  ValidationPlan plan;
  if (batch.records.size() < kafka::kBatchHeaderSize) return plan;
  const kafka::RecordBatchView header(std::string_view(batch.records.data(), batch.records.size()));
  const kafka::Codec source = header.codec().value_or(kafka::Codec::kNone);
  const kafka::Codec target = storage::TargetCodec(batch.config.compression, source);
  size_t max_bytes = source == kafka::Codec::kNone ? kMaxInlineUncompressedBytes : kMaxInlineCompressedBytes;
  if (target != source && target != kafka::Codec::kNone) {
    plan.cost_factor = kRecompressionCostFactor;
    const bool slow =
        target == kafka::Codec::kZstd && batch.config.compression_zstd_level > kMaxInlineZstdLevel;
    max_bytes = slow ? 0 : kMaxInlineDecompressedBytes / kRecompressionCostFactor;
  }
  plan.try_inline = batch.records.size() <= max_bytes;
  return plan;
}

}  // namespace

storage::ValidationResult ProduceValidator::Validate(const Batch& batch, size_t max_decompressed_bytes) {
  return storage::ValidateProduced(batch.records, batch.config, context_.api_version, batch.now_ms,
                                   batch.partition, max_decompressed_bytes, batch.key_samples);
}

std::optional<storage::ValidationResult> ProduceValidator::TryValidateInline(const Batch& batch) {
  const ValidationPlan plan = PlanValidation(batch);
  if (!plan.try_inline) return std::nullopt;
  storage::ValidationResult result = Validate(batch, kMaxInlineDecompressedBytes / plan.cost_factor);
  if (result.exceeded_decompression_limit) return std::nullopt;
  decompressed_bytes_ += result.decompressed_bytes;
  return result;
}

env::Task<storage::ValidationResult> ProduceValidator::ValidateOnWorker(const Batch& batch) {
  storage::ValidationResult result;
  size_t limit_bytes = RecordWorkers::kMaxLightBytes / PlanValidation(batch).cost_factor;
  auto validate = [&] { result = Validate(batch, limit_bytes); };
  co_await workers_.light.Run(context_.connection.client_host, validate);
  // Internal topics keep the lower limit. A coordinator loads several of their partitions at the same time,
  // and holds a whole record in memory for each of them.
  if (result.exceeded_decompression_limit && !IsInternalTopic(batch.partition.topic)) {
    limit_bytes = storage::kMaxProducedBatchBytes;
    co_await workers_.heavy.Run(context_.connection.client_host, validate);
  }
  // Only the last attempt counts. Each earlier attempt decompressed less than the next one.
  decompressed_bytes_ += result.decompressed_bytes;
  co_return result;
}

}  // namespace dohle::server
