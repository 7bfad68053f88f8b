#include "broker/server/adapters/transaction_partitions.h"

#include "broker/metadata/losses.h"
#include "broker/server/config/internal_topics.h"

namespace dohle::server {
namespace {

// An election without a complete replica waits for the other replicas, so the later leaders see that state too.
void ReportLogsInDoubt(const metadata::MetadataUpdate& update,
                       coordinator::TransactionCoordinator& transactions) {
  const metadata::TopicImage* topic = update.after->topics.Find(kTransactionStateTopic);
  if (topic == nullptr) return;
  if (update.changes.everything || update.changes.partitions.contains(topic->id)) {
    for (PartitionIndex index(0); index < PartitionIndex(topic->partition_count()); ++index) {
      const metadata::PartitionRegistration* state = topic->Partition(index);
      if (state != nullptr && (metadata::HasNoCompleteReplica(*state) ||
                               state->leader_recovery_state == metadata::LeaderRecoveryState::kRecovering)) {
        transactions.OnLogInDoubt(index);
      }
    }
  }
  // Images share the entries that have not changed.
  if (&metadata::LossEntries(*update.before) == &metadata::LossEntries(*update.after)) return;
  for (const kafka::Loss& loss : metadata::LossesIn(*update.after)) {
    if (loss.topic_id == topic->id) transactions.OnLogInDoubt(PartitionIndex(loss.partition));
  }
}

}  // namespace

TransactionPublisher::TransactionPublisher(NodeId node_id, const Uuid& incarnation,
                                           coordinator::TransactionCoordinator& transactions,
                                           MarkerChannel& markers)
    : leadership_(kTransactionStateTopic, node_id, incarnation),
      transactions_(transactions),
      markers_(markers) {}

env::Task<void> TransactionPublisher::Publish(const metadata::MetadataUpdate& update) {
  ReportLogsInDoubt(update, transactions_);
  leadership_.Apply(update, transactions_);
  markers_.DisconnectFencedBrokers(*update.after);
  co_return;
}

}  // namespace dohle::server
