#include "broker/server/adapters/transaction_partitions.h"

#include "broker/server/config/internal_topics.h"

namespace dohle::server {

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
