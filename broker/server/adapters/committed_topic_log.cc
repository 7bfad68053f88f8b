#include "broker/server/adapters/committed_topic_log.h"

#include "broker/replica/partition/partition_registry.h"

namespace dohle::server {

env::Task<StatusOr<coordinator::PartitionLog::Chunk>> CommittedTopicLog::Read(PartitionIndex index,
                                                                              Offset from, size_t max_bytes) {
  const auto partition = replicas_.Find(name_, index);
  if (partition == nullptr) co_return FailedPreconditionError("the replica was removed");
  // The epoch is read first, so that the wait fails if the log was truncated after the read.
  const replica::PartitionSummary before = co_await partition->Summarize();
  StatusOr<Chunk> chunk = co_await InternalTopicLog::Read(index, from, max_bytes);
  if (!chunk.ok() || !chunk->at_end) co_return chunk;
  const Status committed = co_await partition->WaitUntilCommitted(chunk->next_offset, before.leader_epoch,
                                                                  absl::InfiniteDuration());
  if (!replica::IsCommitted(committed)) co_return committed;
  co_return chunk;
}

}  // namespace dohle::server
