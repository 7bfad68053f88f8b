#include "broker/coordinator/runtime/write_queue.h"

#include <algorithm>
#include <span>

#include "lib/base/log.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::coordinator {
namespace {

using kafka::ErrorCode;

// Larger writes may fill only half of the queue, so that they cannot crowd out ordinary commits.
constexpr size_t kLargeWriteBytes = 64 * 1024;
// Compression runs in the lane, so a much larger write is refused without an attempt to compress it.
constexpr size_t kMaxCompressibleWriteBytes = size_t{8} << 20;

size_t SizeOf(const Write& write) {
  size_t size = 0;
  for (const Record& record : write.records) size += MaxEncodedSize(record);
  return size;
}

}  // namespace

size_t MaxEncodedSize(const Record& record) {
  const kafka::RecordHeader header{kAddressHeader, record.address};
  return kafka::MaxRecordSize(record.key, record.value, std::span(&header, record.address.empty() ? 0U : 1U));
}

std::string EncodeBatch(const std::vector<Record>& records, int64_t timestamp_ms, kafka::Codec codec,
                        const TransactionalWrite* transaction) {
  kafka::BatchOptions options;
  options.codec = codec;
  options.base_sequence = std::ranges::any_of(records, &Record::durable) ? kafka::kDurableBatchSequence : 0;
  if (transaction != nullptr) {
    options.base_sequence = -1;
    options.producer_id = transaction->producer_id;
    options.producer_epoch = transaction->producer_epoch;
    options.transactional = true;
  }
  kafka::RecordBatchBuilder builder(options);
  for (const Record& record : records) {
    const kafka::RecordHeader header{kAddressHeader, record.address};
    builder.Append(timestamp_ms, record.key, record.value,
                   std::span(&header, record.address.empty() ? 0U : 1U));
  }
  StatusOr<std::string> batch = builder.Build();
  if (batch.ok()) return *std::move(batch);
  // Without compression, only a batch of more than 1 GiB fails, and the memory limits keep writes far
  // smaller.
  DOHLE_CHECK(codec != kafka::Codec::kNone);
  return EncodeBatch(records, timestamp_ms, kafka::Codec::kNone, transaction);
}

ErrorCode ToAppendError(const Status& status) {
  switch (status.code()) {
    case StatusCode::kUnavailable:
    case StatusCode::kDeadlineExceeded:
      return ErrorCode::kNotEnoughReplicas;
    case StatusCode::kFailedPrecondition:
    case StatusCode::kAborted:
      return ErrorCode::kNotLeaderOrFollower;
    case StatusCode::kResourceExhausted:
    case StatusCode::kInvalidArgument:
      return ErrorCode::kRecordListTooLarge;
    default:
      return ErrorCode::kUnknownServerError;
  }
}

ErrorCode WriteQueue::Push(Write write) {
  DOHLE_CHECK(writes_.empty() || writes_.back().write.position < write.position);
  const size_t size = SizeOf(write);
  QueuedWrite queued{std::move(write), size};
  const bool encoded = std::ranges::none_of(queued.write.records, &Record::encoding_failed);
  if (encoded && FitsIntoABatch(queued)) {
    if (size > kLargeWriteBytes && queued_bytes_ >= kMaxQueuedBytes / 2)
      return ErrorCode::kCoordinatorNotAvailable;
    queued_bytes_ += size;
    writes_.push_back(std::move(queued));
    return ErrorCode::kNone;
  }
  if (const env::MonotonicTime now = parts_.clock.Now(); now >= next_write_warning_) {
    next_write_warning_ = now + absl::Minutes(1);
    log::Warning("coordinator",
                 "Refused to write {} bytes to partition {} of {}, because {}. Only the group that "
                 "made the request is affected. Further refusals are not logged for a minute.",
                 size, partition_.value(), parts_.topic,
                 encoded ? "they exceed max.message.bytes or segment.bytes of that topic"
                         : "a value is too long for its field");
  }
  return ErrorCode::kRecordListTooLarge;
}

bool WriteQueue::FitsIntoABatch(const QueuedWrite& queued) const {
  const size_t max_batch_bytes = parts_.log.MaxBatchBytes(partition_);
  // A limit of 0 means that the partition was just removed. The append will report that.
  if (max_batch_bytes == 0 || kafka::kBatchHeaderSize + queued.size <= max_batch_bytes) return true;
  if (queued.size > std::max(2 * max_batch_bytes, kMaxCompressibleWriteBytes)) return false;
  return Encode(queued.write.records, queued.write.transaction.get()).size() <= max_batch_bytes;
}

std::string WriteQueue::Encode(const std::vector<Record>& records,
                               const TransactionalWrite* transaction) const {
  std::string batch = EncodeBatch(records, parts_.clock.WallTimeMs(), parts_.codec, transaction);
  if (parts_.codec == kafka::Codec::kNone || batch.size() <= parts_.log.MaxBatchBytes(partition_))
    return batch;
  // A codec makes incompressible data larger, so the records may still fit without it.
  return EncodeBatch(records, parts_.clock.WallTimeMs(), kafka::Codec::kNone, transaction);
}

void WriteQueue::Clear() {
  writes_.clear();
  queued_bytes_ = 0;
}

WriteQueue::Batch WriteQueue::TakeBatch() {
  DOHLE_CHECK(!writes_.empty());
  Batch batch;
  std::vector<Record> records;
  size_t size = kafka::kBatchHeaderSize;
  const size_t max_batch_bytes = parts_.log.MaxBatchBytes(partition_);
  const bool transactional = writes_.front().write.transaction != nullptr;
  for (bool first = true; !writes_.empty(); first = false) {
    Write& write = writes_.front().write;
    size += writes_.front().size;
    if (!first && (size > max_batch_bytes || transactional != (write.transaction != nullptr))) break;
    queued_bytes_ -= writes_.front().size;
    if (transactional) {
      std::string bytes = write.transaction->marker ? "" : Encode(write.records, write.transaction.get());
      batch.transactional.push_back({std::move(bytes), std::move(write.transaction)});
      batch.positions.push_back(write.position);
    } else {
      std::ranges::move(write.records, std::back_inserter(records));
    }
    batch.last = write.position;
    writes_.pop_front();
  }
  DOHLE_CHECK(writes_.empty() == (queued_bytes_ == 0));
  batch.record_count = records.size();
  if (!transactional) batch.bytes = Encode(records, nullptr);
  return batch;
}

}  // namespace dohle::coordinator
