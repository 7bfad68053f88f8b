#include "broker/server/adapters/internal_topic_log.h"

#include <algorithm>
#include <optional>
#include <span>

#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/repair/log_verification.h"
#include "broker/server/adapters/topic_metrics.h"
#include "lib/kafka/record_batch.h"

namespace dohle::server {

Status InternalTopicLog::NotLeader() const {
  return FailedPreconditionError("this broker is not the leader of the partition of {}", topic_);
}

env::Task<StatusOr<Offset>> InternalTopicLog::AppendAt(PartitionIndex index, Offset log_end,
                                                       std::string batch) {
  const auto partition = partitions_.Find(topic_, index);
  if (partition == nullptr) co_return NotLeader();
  if (batch.size() > static_cast<size_t>(partition->config()->max_message_bytes)) {
    co_return MakeStatus(StatusCode::kResourceExhausted, "the batch of {} bytes exceeds max.message.bytes",
                         batch.size());
  }
  replica::AppendOptions options;
  options.origin = storage::AppendOrigin::kCoordinator;
  options.now_ms = clock_.WallTimeMs();
  options.acks_all = true;
  options.expected_offset = log_end;
  const std::span<char> bytes(batch.data(), batch.size());
  auto appended = co_await partition->Append(bytes, options);
  if (!appended.ok()) {
    // The coordinator has its own meanings for the codes. A full disk counts as lost leadership, because
    // kResourceExhausted means that the batch is too large. The only other refusal is NOT_ENOUGH_REPLICAS.
    StatusCode code = StatusCode::kFailedPrecondition;
    if (replica::IsRefusal(appended.status())) code = StatusCode::kUnavailable;
    if (replica::IsBatchRejected(appended.status())) code = StatusCode::kResourceExhausted;
    co_return Status(code, appended.status().message());
  }
  const TopicMetrics& topic = metrics_.Of(*partition);
  topic.BytesIn(appended->bytes);
  topic.MessagesIn(static_cast<uint64_t>(appended->last_offset - appended->first_offset + 1));
  if (!appended->committed) {
    Status committed = co_await partition->WaitUntilCommitted(
        appended->last_offset + 1, appended->leader_epoch, absl::InfiniteDuration());
    if (!replica::IsCommitted(committed)) {
      // Other errors, including a failed disk, are reported as lost leadership, because another replica will
      // soon take over.
      if (absl::IsDeadlineExceeded(committed)) co_return committed;
      co_return FailedPreconditionError("{}", Message(committed));
    }
  }
  co_return appended->first_offset;
}

env::Task<StatusOr<std::vector<coordinator::PartitionLog::TransactionalResult>>>
InternalTopicLog::AppendTransactional(PartitionIndex index, std::vector<TransactionalBatch> batches) {
  const auto partition = partitions_.Find(topic_, index);
  if (partition == nullptr) co_return NotLeader();
  std::vector<TransactionalResult> results;
  std::optional<replica::Appended> last;
  LeaderEpoch first_epoch = kNoLeaderEpoch;
  for (TransactionalBatch& batch : batches) {
    const replica::AppendOptions options{.origin = storage::AppendOrigin::kCoordinator,
                                         .now_ms = clock_.WallTimeMs(),
                                         .acks_all = true,
                                         .verification = &batch.transaction->verification};
    const std::span<char> bytes(batch.bytes.data(), batch.bytes.size());
    const std::optional<kafka::TransactionMarker>& marker = batch.transaction->marker;
    env::Task<StatusOr<replica::Appended>> append =
        marker ? partition->AppendMarker(*marker, options.now_ms) : partition->Append(bytes, options);
    StatusOr<replica::Appended> appended = co_await std::move(append);
    TransactionalResult& result = results.emplace_back();
    if (!appended.ok()) {
      result.rejection = replica::IsRefusal(appended.status()) ? replica::ErrorCodeOf(appended.status())
                                                               : kafka::ErrorCode::kNotLeaderOrFollower;
      continue;
    }
    result.base_offset = appended->first_offset;
    const TopicMetrics& topic = metrics_.Of(*partition);
    topic.BytesIn(appended->bytes);
    topic.MessagesIn(static_cast<uint64_t>(appended->last_offset - appended->first_offset + 1));
    if (!last) first_epoch = appended->leader_epoch;
    last = *std::move(appended);
  }
  if (!last || (last->committed && last->leader_epoch == first_epoch)) co_return results;
  const Status committed =
      co_await partition->WaitUntilCommitted(last->last_offset + 1, first_epoch, absl::InfiniteDuration());
  if (!replica::IsCommitted(committed)) co_return NotLeader();
  co_return results;
}

size_t InternalTopicLog::MaxBatchBytes(PartitionIndex index) const {
  const auto partition = partitions_.Find(topic_, index);
  if (partition == nullptr) return 0;
  const std::shared_ptr<const storage::LogConfig> config = partition->config();
  return static_cast<size_t>(std::min(config->max_message_bytes, config->segment_bytes));
}

env::Task<StatusOr<coordinator::PartitionLog::Chunk>> InternalTopicLog::Read(PartitionIndex index,
                                                                             Offset from, size_t max_bytes) {
  const auto partition = partitions_.Find(topic_, index);
  if (partition == nullptr) co_return NotLeader();
  env::FileSlice slice;
  Offset end;
  int64_t generation = 0;
  partition->HoldTombstones();
  auto locate_batches = [&](storage::Log& log, Offset) -> Status {
    storage::ReadOptions read;
    read.offset = std::max(from, log.log_start_offset());
    if (log.compaction().Withholds(read.offset))
      return UnavailableError("{} must be rebuilt first", ToString(partition->name()));
    read.max_bytes = max_bytes;
    read.upper_bound = log.log_end_offset();
    DOHLE_ASSIGN_OR_RETURN(storage::ReadResult result, log.Read(read));
    slice = std::move(result.records);
    end = log.log_end_offset();
    generation = log.compaction().generation;
    return OkStatus();
  };
  // A read ends with its segment. Verifying `max_bytes` each time would check the following segments again and
  // again, so the first search only measures the read. Its failure may be due to damage, which is handled below.
  Status located = co_await partition->SearchLog(locate_batches);
  const uint64_t bytes_to_verify = located.ok() && slice.length > 0 ? slice.length : max_bytes;
  const Status verified = co_await replica::VerifyBeforeLoading(*partition, pool_, from, bytes_to_verify);
  if (!verified.ok()) co_return verified;
  // A repair or a compaction may have replaced the segment in the meantime.
  located = co_await partition->SearchLog(locate_batches);
  if (!located.ok()) co_return located;
  Chunk chunk;
  chunk.generation = generation;
  chunk.next_offset = std::max(from, end);
  chunk.at_end = slice.length == 0;
  if (chunk.at_end) co_return chunk;
  auto read_bytes = [&] { return storage::ReadIntoMemory(slice); };
  DOHLE_CO_ASSIGN_OR_RETURN(chunk.batches, co_await replica::OnIoThread(pool_, read_bytes));
  // The read may have cut off the last batch at max_bytes.
  kafka::BatchCursor cursor(chunk.batches);
  size_t whole = 0;
  while (auto batch = cursor.Next()) {
    chunk.next_offset = batch->next_offset();
    whole += batch->size();
  }
  if (!cursor.status().ok()) co_return DataLossError("{}", Message(cursor.status()));
  // Neither the length nor the base offset of a batch has a checksum. Damage to them must not look like the
  // end of the log, or the coordinator would serve outdated offsets.
  if (whole == 0 || chunk.next_offset > end) {
    co_return DataLossError("the batches after offset {} are damaged", from.value());
  }
  chunk.batches.resize(whole);
  chunk.at_end = chunk.next_offset >= end;
  co_return chunk;
}

}  // namespace dohle::server
