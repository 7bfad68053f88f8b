#include "cli/transaction/transaction_requests.h"

#include <algorithm>
#include <map>

#include "cli/configs/admin_calls.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/client/serving_brokers.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/messages/describe_producers_request.h"
#include "lib/kafka/messages/describe_producers_response.h"
#include "lib/kafka/messages/describe_transactions_request.h"
#include "lib/kafka/messages/describe_transactions_response.h"
#include "lib/kafka/messages/find_coordinator_request.h"
#include "lib/kafka/messages/find_coordinator_response.h"
#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"
#include "lib/kafka/messages/write_txn_markers_request.h"
#include "lib/kafka/messages/write_txn_markers_response.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterClient;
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

// Returns transactional ids that together match every ACL. Whoever may describe these may describe all ids.
StatusOr<std::set<std::string>> IdsToProbe(Session& session, bool read_acls) {
  constexpr char kUnusedId[] = "?permission-probe";  // Only a wildcard covers this id.
  std::set<std::string> ids = {kUnusedId};
  if (!read_acls) return ids;
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  const auto acls = session.Wait(kafka::client::SecurityAdmin(*client).DescribeAcls());
  if (kafka::client::KafkaError(acls.status()) == kafka::ErrorCode::kSecurityDisabled) return ids;
  if (!acls.ok()) {
    return MakeStatus(
        acls.status().code(),
        "Cannot check whether an ACL hides the owner of the transaction ({}). This needs the permission "
        "Describe on the cluster. If you may describe all transactional ids, pass --skip-acl-check.",
        Message(acls.status()));
  }
  // Even an ACL that allows another principal hides an id, because it turns off allow.everyone.if.no.acl.found.
  for (const kafka::Acl& acl : *acls) {
    if (acl.resource_type == kafka::AclResourceType::kTransactionalId)
      ids.insert(acl.resource_name + (acl.pattern_type == kafka::AclPatternType::kPrefixed ? kUnusedId : ""));
  }
  return ids;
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

// Returns the leader of each partition of __transaction_state, or all brokers if the topic is not visible.
StatusOr<std::vector<NodeId>> TransactionCoordinators(Session& session) {
  const auto topics = SelectedTopics(session, {std::string(kafka::kTransactionStateTopic)});
  std::vector<NodeId> nodes;
  if (absl::IsNotFound(topics.status()) || absl::IsPermissionDenied(topics.status())) {
    DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
    DOHLE_ASSIGN_OR_RETURN(const auto view, session.Wait(kafka::client::ServingBrokers(*client)));
    std::set<NodeId> brokers;
    for (const auto& broker : view.brokers) brokers.insert(broker.id);
    return std::vector<NodeId>(brokers.begin(), brokers.end());
  }
  DOHLE_RETURN_IF_ERROR(topics.status());
  for (const auto& partition : topics->front().partitions) {
    if (partition.leader == kNoNode)
      return UnavailableError(
          "Cannot list the transactions, because {}-{} has no leader. Start its replicas first.",
          kafka::kTransactionStateTopic, partition.index);
    nodes.push_back(partition.leader);
  }
  return nodes;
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

// Adds the ids that the coordinator knows to `found`.
Status DescribeTransactions(Session& session, const Route& coordinator, std::vector<kafka::Text> ids,
                            std::map<std::string, TransactionInfo>& found) {
  DOHLE_ASSIGN_OR_RETURN(const auto response,
                         session.Call<kafka::DescribeTransactionsResponse>(
                             coordinator, kafka::DescribeTransactionsRequest{std::move(ids)}));
  for (const auto& entry : response.message.transaction_states) {
    if (kafka::ErrorFromCode(entry.error_code) == kafka::ErrorCode::kTransactionalIdNotFound) continue;
    const std::string id(entry.transactional_id);
    DOHLE_RETURN_IF_ERROR(ResultOf("describe the transactional id", id, entry.error_code));
    const std::string state(entry.transaction_state);
    const bool open = state == "Ongoing" || state.starts_with("Prepare");
    TransactionInfo& info = found[id];
    info = {id,
            coordinator.broker,
            state,
            entry.producer_id,
            entry.producer_epoch,
            entry.transaction_timeout_ms,
            open ? entry.transaction_start_time_ms : -1,
            {}};
    for (const auto& topic : entry.topics) {
      for (const int32_t index : topic.partitions)
        info.partitions.insert({std::string(topic.topic), PartitionIndex(index)});
    }
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::vector<PartitionProducer>> ReadProducers(Session& session, const ProducerScope& scope) {
  DOHLE_ASSIGN_OR_RETURN(const auto topics, SelectedTopics(session, scope.topics));
  std::map<NodeId, kafka::DescribeProducersRequest> requests;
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
      auto& entries = requests[broker].topics;
      if (entries.empty() || entries.back().name.view() != topic.name)
        entries.emplace_back().name = topic.name;
      entries.back().partition_indexes.push_back(partition.index);
    }
  }
  std::vector<PartitionProducer> producers;
  for (auto& [broker, request] : requests) {
    DOHLE_ASSIGN_OR_RETURN(const auto response, session.Call<kafka::DescribeProducersResponse>(
                                                    Route::Broker(broker), std::move(request)));
    for (const auto& topic : response.message.topics) {
      for (const auto& result : topic.partitions) {
        const TopicPartition partition{std::string(topic.name), PartitionIndex(result.partition_index)};
        DOHLE_RETURN_IF_ERROR(ResultOf("read the producers of", ToString(partition), result.error_code));
        for (const auto& state : result.active_producers)
          producers.push_back({partition, broker, state.producer_id, state.producer_epoch,
                               state.coordinator_epoch, state.last_sequence, state.last_timestamp,
                               state.current_txn_start_offset});
      }
    }
  }
  std::ranges::sort(producers, {}, [](const PartitionProducer& producer) {
    return std::tie(producer.partition, producer.id);
  });
  return producers;
}

StatusOr<std::vector<TransactionInfo>> ReadTransactions(Session& session,
                                                        const std::vector<int64_t>& producer_ids) {
  constexpr size_t kIdsPerRequest = 1000;
  DOHLE_ASSIGN_OR_RETURN(const auto coordinators, TransactionCoordinators(session));
  kafka::ListTransactionsRequest request;
  request.producer_id_filters = producer_ids;
  std::map<std::string, TransactionInfo> found;
  for (const NodeId node : std::set<NodeId>(coordinators.begin(), coordinators.end())) {
    DOHLE_ASSIGN_OR_RETURN(const auto response,
                           session.Call<kafka::ListTransactionsResponse>(Route::Broker(node), request));
    DOHLE_RETURN_IF_ERROR(
        ResultOf("list the transactions of broker", ToString(node), response.message.error_code));
    std::vector<kafka::Text> ids;
    for (const auto& listed : response.message.transaction_states) {
      ids.push_back(listed.transactional_id);
      if (ids.size() == kIdsPerRequest || &listed == &response.message.transaction_states.back())
        DOHLE_RETURN_IF_ERROR(
            DescribeTransactions(session, Route::Broker(node), std::exchange(ids, {}), found));
    }
  }
  // If a coordinator has moved in the meantime, its ids may be in neither broker's list.
  DOHLE_ASSIGN_OR_RETURN(const auto later_coordinators, TransactionCoordinators(session));
  if (later_coordinators != coordinators)
    return absl::UnavailableError("The transaction coordinators are moving. Try again.");
  std::vector<TransactionInfo> transactions;
  for (auto& [id, info] : found) transactions.push_back(std::move(info));
  return transactions;
}

Status CheckTransactionsAreVisible(Session& session, bool read_acls) {
  DOHLE_ASSIGN_OR_RETURN(const std::set<std::string> ids, IdsToProbe(session, read_acls));
  // Any broker checks the permission before it looks for an id.
  kafka::DescribeTransactionsRequest probe;
  for (const std::string& id : ids) probe.transactional_ids.emplace_back(id);
  DOHLE_ASSIGN_OR_RETURN(const auto response,
                         session.Call<kafka::DescribeTransactionsResponse>(Route::Any(), probe));
  const auto& results = response.message.transaction_states;
  const Status topic = SelectedTopics(session, {std::string(kafka::kTransactionStateTopic)}).status();
  const auto is_hidden = [](const auto& result) {
    return kafka::ErrorFromCode(result.error_code) == kafka::ErrorCode::kTransactionalIdAuthorizationFailed;
  };
  if (results.size() != ids.size() || std::ranges::any_of(results, is_hidden) ||
      absl::IsPermissionDenied(topic))
    return absl::PermissionDeniedError(
        "Cannot determine whether a coordinator owns the transaction. This needs the permission Describe on "
        "all "
        "transactional ids and on the topic __transaction_state.");
  return absl::IsNotFound(topic) ? OkStatus() : topic;
}

StatusOr<TransactionInfo> ReadTransaction(Session& session, const std::string& id) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId coordinator, TransactionCoordinatorOf(session, id));
  std::map<std::string, TransactionInfo> found;
  DOHLE_RETURN_IF_ERROR(DescribeTransactions(session, Route::Broker(coordinator), {id}, found));
  if (found.contains(id)) return found[id];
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
