#include "broker/server/participant/coordinator_client.h"

#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/metadata/endpoint_of.h"
#include "broker/server/config/internal_topics.h"

namespace dohle::server {

env::Task<CoordinatorClient::Reply> RoutingCoordinatorClient::AddPartitions(
    const TransactionPartitions& transaction) {
  constexpr int16_t kLocalVersion = 5;
  Reply reply;
  NodeId leader = kNoNode;
  std::optional<env::Endpoint> endpoint;
  {
    const metadata::ImagePtr image = metadata_.Current();
    const PartitionIndex index = local_.PartitionFor(transaction.transactional_id.view());
    if (const auto* partition = image->topics.Partition(kTransactionStateTopic, index)) {
      leader = partition->leader;
      reply.coordinator_epoch = partition->leader_epoch.value();
      if (leader != node_id_) endpoint = metadata::EndpointOf(*image, leader, listener_);
    }
  }
  if (leader == node_id_) {
    const auto result = co_await local_.AddPartitions(transaction, kLocalVersion);
    reply.errors = ErrorsInResult(transaction, result);
  } else if (endpoint) {
    reply.errors = co_await remote_.Send(leader, *std::move(endpoint), transaction);
  } else {
    reply.errors = SameErrorForAll(transaction, kafka::ErrorCode::kCoordinatorNotAvailable);
  }
  co_return reply;
}

}  // namespace dohle::server
