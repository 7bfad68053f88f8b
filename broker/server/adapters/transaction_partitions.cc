#include "broker/server/adapters/transaction_partitions.h"

#include "broker/replica/partition/partition_registry.h"
#include "broker/server/config/internal_topics.h"

namespace dohle::server {

TransactionPartitionLog::TransactionPartitionLog(const replica::PartitionRegistry& partitions,
                                                 TopicMetricsTable& metrics, env::Clock& clock,
                                                 env::BlockingPool& pool)
    : InternalTopicLog(partitions, metrics, clock, pool, kTransactionStateTopic), replicas_(partitions) {}

env::Task<StatusOr<coordinator::PartitionLog::Chunk>> TransactionPartitionLog::Read(PartitionIndex index,
                                                                                    Offset from,
                                                                                    size_t max_bytes) {
  const auto partition = replicas_.Find(kTransactionStateTopic, index);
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

TransactionPublisher::TransactionPublisher(NodeId node_id, const Uuid& incarnation,
                                           coordinator::TransactionCoordinator& transactions,
                                           MarkerChannel& markers)
    : leadership_(kTransactionStateTopic, node_id, incarnation),
      transactions_(transactions),
      markers_(markers) {}

env::Task<void> TransactionPublisher::Publish(const metadata::MetadataUpdate& update) {
  leadership_.Apply(update, transactions_);
  markers_.DisconnectFencedBrokers(*update.after);
  co_return;
}

}  // namespace dohle::server
