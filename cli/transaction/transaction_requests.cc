#include "cli/transaction/transaction_requests.h"

#include <algorithm>

#include "cli/configs/admin_calls.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/messages/find_coordinator_request.h"
#include "lib/kafka/messages/find_coordinator_response.h"
#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"
#include "lib/kafka/messages/write_txn_markers_request.h"
#include "lib/kafka/messages/write_txn_markers_response.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterClient;
using kafka::client::PartitionWithLeader;
using kafka::client::Route;
using kafka::client::TopicAdmin;
using kafka::client::TopicDescription;

// Returns the status for an error code, whose message starts with "Cannot ACTION OBJECT".
Status ResultOf(std::string_view action, std::string_view object, int16_t error_code) {
  const Status status =
      WithAction(fmt::format("{} {}", action, object), kafka::client::StatusFromKafka(error_code));
  // The metadata has just listed the partition, so one of the two brokers is behind.
  return absl::IsNotFound(status) ? absl::UnavailableError(status.message()) : status;
}

StatusOr<std::vector<TopicDescription>> SelectedTopics(Session& session,
                                                       const std::vector<std::string>& names) {
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  if (names.empty()) return session.Wait(TopicAdmin(*client).ListTopics());
  std::vector<TopicDescription> topics;
  for (const std::string& name : names) {
    auto topic = session.Wait(TopicAdmin(*client).DescribeTopics({name}))[0];
    DOHLE_RETURN_IF_ERROR(WithAction("describe the topic " + name, topic.status()));
    topics.push_back(*std::move(topic));
  }
  return topics;
}

StatusOr<NodeId> TransactionCoordinatorOf(Session& session, const std::string& id) {
  constexpr kafka::VersionRange kWithSingleKey{1, 3};
  constexpr int8_t kTransactionKey = 1;
  DOHLE_ASSIGN_OR_RETURN(
      const auto response,
      session.Call<kafka::FindCoordinatorResponse>(
          Route::Any(), kafka::FindCoordinatorRequest{id, kTransactionKey, {}}, kWithSingleKey));
  DOHLE_RETURN_IF_ERROR(ResultOf("find the coordinator of", id, response.message.error_code));
  return NodeId(response.message.node_id);
}

StatusOr<std::vector<PartitionWithLeader>> SelectedPartitions(Session& session, const ProducerScope& scope) {
  DOHLE_ASSIGN_OR_RETURN(const auto topics, SelectedTopics(session, scope.topics));
  std::vector<PartitionWithLeader> selected;
  for (const TopicDescription& topic : topics) {
    for (const int32_t index : scope.partitions) {
      if (index >= std::ssize(topic.partitions))
        return MakeStatus(StatusCode::kNotFound, "The partition {}-{} does not exist.", topic.name, index);
    }
    for (const auto& partition : topic.partitions) {
      if (!scope.partitions.empty() && std::ranges::count(scope.partitions, partition.index) == 0) continue;
      const NodeId broker = scope.broker == kNoNode ? partition.leader : scope.broker;
      if (broker == kNoNode)
        return UnavailableError("Cannot read the producers of {}-{}, because it has no leader.", topic.name,
                                partition.index);
      if (std::ranges::count(partition.replicas, broker) == 0)
        return MakeStatus(StatusCode::kNotFound,
                          "Broker {} has no replica of {}-{}. Select its partitions with --partition.",
                          broker.value(), topic.name, partition.index);
      selected.push_back({topic.name, partition.index, broker});
    }
  }
  return selected;
}

}  // namespace

StatusOr<std::vector<PartitionProducer>> ReadProducers(Session& session, const ProducerScope& scope) {
  DOHLE_ASSIGN_OR_RETURN(auto partitions, SelectedPartitions(session, scope));
  return session.Wait(kafka::client::DescribeProducers(*session.SharedClient(), std::move(partitions)));
}

StatusOr<std::vector<OpenTransaction>> ReadOpenTransactions(Session& session, const ProducerScope& scope) {
  DOHLE_ASSIGN_OR_RETURN(auto partitions, SelectedPartitions(session, scope));
  return session.Wait(
      kafka::client::FindOpenTransactions(*session.SharedClient(), std::move(partitions), scope.read_acls));
}

StatusOr<std::vector<TransactionInfo>> ReadTransactions(Session& session,
                                                        const std::vector<int64_t>& producer_ids) {
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  return session.Wait(kafka::client::ListTransactions(*client, producer_ids));
}

StatusOr<TransactionInfo> ReadTransaction(Session& session, const std::string& id) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId coordinator, TransactionCoordinatorOf(session, id));
  DOHLE_ASSIGN_OR_RETURN(const auto found, session.Wait(kafka::client::DescribeTransactions(
                                               *session.SharedClient(), coordinator, {id})));
  if (!found.empty()) return found.front();
  return MakeStatus(StatusCode::kNotFound,
                    "The transactional id {} does not exist. `{} transaction list` shows the ids.", id,
                    session.options().program);
}

Status WriteAbortMarker(Session& session, const PartitionProducer& producer) {
  kafka::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = producer.id;
  marker.producer_epoch = static_cast<int16_t>(producer.epoch);
  // A higher epoch would make the partition reject the markers of the real coordinator.
  marker.coordinator_epoch = std::max(producer.coordinator_epoch, 0);
  marker.topics.push_back({producer.partition.topic, {producer.partition.partition.value()}});
  DOHLE_ASSIGN_OR_RETURN(const auto response, session.Call<kafka::WriteTxnMarkersResponse>(
                                                  Route::Broker(producer.broker), std::move(request)));
  const auto& results = response.message.markers;
  if (results.empty() || results[0].topics.empty() || results[0].topics[0].partitions.empty())
    return absl::UnavailableError("The leader did not confirm the abort marker.");
  return ResultOf("abort the transaction in", ToString(producer.partition),
                  results[0].topics[0].partitions[0].error_code);
}

Status FenceProducer(Session& session, const TransactionInfo& transaction) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId coordinator, TransactionCoordinatorOf(session, transaction.id));
  kafka::InitProducerIdRequest request;
  request.transactional_id = transaction.id;
  request.transaction_timeout_ms = transaction.timeout_ms;
  DOHLE_ASSIGN_OR_RETURN(const auto response, session.Call<kafka::InitProducerIdResponse>(
                                                  Route::Broker(coordinator), std::move(request)));
  return ResultOf("fence the producer of", transaction.id, response.message.error_code);
}

}  // namespace dohle::cli
