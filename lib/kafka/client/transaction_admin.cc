#include "lib/kafka/client/transaction_admin.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "lib/base/error_cause.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/client/serving_brokers.h"
#include "lib/kafka/client/serving_coordinators.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/messages/describe_producers_request.h"
#include "lib/kafka/messages/describe_producers_response.h"
#include "lib/kafka/messages/describe_transactions_request.h"
#include "lib/kafka/messages/describe_transactions_response.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"

namespace dohle::kafka::client {
namespace {

// Returns the status for an error code, whose message starts with "Cannot ACTION OBJECT".
Status TransactionResult(std::string_view action, std::string_view object, int16_t error_code) {
  Status status = StatusFromKafka(error_code);
  if (status.ok()) return status;
  // The metadata has just listed the partition, so one of the two brokers is behind.
  StatusCode code = absl::IsNotFound(status) ? StatusCode::kUnavailable : status.code();
  if (KafkaError(status) == ErrorCode::kTransactionalIdAuthorizationFailed)
    code = StatusCode::kPermissionDenied;
  std::string_view reason = Message(status);
  if (reason.ends_with('.')) reason.remove_suffix(1);
  return MakeStatus(code, ErrorCause::kNamesAction, "Cannot {} {}: {}.", action, object, reason);
}

env::Task<StatusOr<TopicDescription>> DescribeTransactionLog(ClusterClient& client) {
  TopicAdmin admin(client);
  std::vector<std::string> names(1, std::string(kTransactionStateTopic));
  auto topics = co_await admin.DescribeTopics(std::move(names));
  co_return std::move(topics.front());
}

env::Task<Status> ProbeTransactions(ClusterClient& client, NodeId coordinator, std::vector<std::string> ids) {
  const auto described = co_await DescribeTransactions(client, coordinator, std::move(ids));
  // The list of such a user is incomplete anyway, and CheckTransactionsAreVisible() draws no conclusion from it.
  co_return absl::IsPermissionDenied(described.status()) ? OkStatus() : described.status();
}

// Returns the leader of each partition of __transaction_state, or all brokers if the topic is not visible.
env::Task<StatusOr<std::vector<NodeId>>> TransactionCoordinators(ClusterClient& client) {
  const StatusOr<TopicDescription> topic = co_await DescribeTransactionLog(client);
  std::vector<NodeId> nodes;
  if (absl::IsNotFound(topic.status()) || absl::IsPermissionDenied(topic.status())) {
    DOHLE_CO_ASSIGN_OR_RETURN(const ClusterView view, co_await ServingBrokers(client));
    for (const BrokerAddress& broker : view.brokers) nodes.push_back(broker.id);
    std::ranges::sort(nodes);
    co_return nodes;
  }
  if (!topic.ok()) co_return topic.status();
  const StatusOr<std::vector<NodeId>> leaders =
      co_await FindServingCoordinators(client, *topic, "?probe-", &ProbeTransactions);
  if (leaders.ok()) co_return *leaders;
  co_return UnavailableError(
      "Cannot list the transactions, because {}. Start any stopped brokers, and try again.",
      Message(leaders.status()));
}

env::Task<Status> CheckTransactionsAreVisible(ClusterClient& client, bool read_acls) {
  // These ids together match every ACL. Only a wildcard covers the first one.
  const std::string unused = "?permission-probe";
  std::set<std::string> ids;
  ids.insert(unused);
  if (read_acls) {
    SecurityAdmin admin(client);
    const StatusOr<std::vector<Acl>> acls = co_await admin.DescribeAcls();
    if (!acls.ok() && KafkaError(acls.status()) != ErrorCode::kSecurityDisabled) {
      co_return MakeStatus(
          acls.status().code(),
          "Cannot check whether an ACL hides the owner of the transaction ({}). This needs the permission "
          "Describe on the cluster. If you may describe all transactional ids, pass --skip-acl-check.",
          Message(acls.status()));
    }
    // Even an ACL that allows another principal hides an id, because it turns off allow.everyone.if.no.acl.found.
    for (const Acl& acl : acls.value_or(std::vector<Acl>())) {
      if (acl.resource_type == AclResourceType::kTransactionalId)
        ids.insert(acl.resource_name + (acl.pattern_type == AclPatternType::kPrefixed ? unused : ""));
    }
  }
  // Any broker checks the permission before it looks for an id.
  DescribeTransactionsRequest probe;
  for (const std::string& id : ids) probe.transactional_ids.emplace_back(id);
  const Route route = Route::Any();
  DOHLE_CO_ASSIGN_OR_RETURN(const auto response,
                            co_await client.Call<DescribeTransactionsResponse>(route, std::move(probe)));
  const StatusOr<TopicDescription> topic = co_await DescribeTransactionLog(client);
  bool hidden =
      response.message.transaction_states.size() != ids.size() || absl::IsPermissionDenied(topic.status());
  for (const auto& result : response.message.transaction_states)
    hidden = hidden || ErrorFromCode(result.error_code) == ErrorCode::kTransactionalIdAuthorizationFailed;
  if (hidden) {
    co_return absl::PermissionDeniedError(
        "Cannot determine whether a coordinator owns the transaction. This needs the permission Describe on "
        "all transactional ids and on the topic __transaction_state.");
  }
  co_return absl::IsNotFound(topic.status()) ? OkStatus() : topic.status();
}

// Fails unless the brokers still lead `partitions`. A former leader describes its producers too, but it may lack the
// marker that has ended a transaction. Only a leader returns offsets.
env::Task<Status> CheckStillLeading(ClusterClient& client, std::vector<PartitionWithLeader> partitions) {
  LogAdmin admin(client);
  const std::vector<StatusOr<int64_t>> offsets = co_await admin.EarliestOffsets(partitions);
  for (size_t i = 0; i < offsets.size(); ++i) {
    if (offsets[i].ok()) continue;
    co_return UnavailableError("Cannot confirm that broker {} still leads {}-{} ({}). Try again.",
                               partitions[i].leader.value(), partitions[i].topic, partitions[i].partition,
                               Message(offsets[i].status()));
  }
  co_return OkStatus();
}

// Fails unless all coordinators name the same leaders as `partitions`. A leader may not know yet that it was deposed.
// But a coordinator that has sent a marker to the successor has newer metadata, and so has every later coordinator.
env::Task<Status> CheckCoordinatorsKnowLeaders(ClusterClient& client,
                                               std::vector<PartitionWithLeader> partitions) {
  DOHLE_CO_ASSIGN_OR_RETURN(const auto coordinators, co_await TransactionCoordinators(client));
  const std::set<NodeId> nodes(coordinators.begin(), coordinators.end());
  std::vector<std::string> names;
  for (const PartitionWithLeader& partition : partitions) {
    if (names.empty() || names.back() != partition.topic) names.push_back(partition.topic);
  }
  for (const NodeId node : nodes) {
    TopicAdmin admin(client, Route::Broker(node));
    const std::vector<StatusOr<TopicDescription>> topics = co_await admin.DescribeTopics(names);
    for (const PartitionWithLeader& partition : partitions) {
      const auto& topic =
          topics[static_cast<size_t>(std::ranges::find(names, partition.topic) - names.begin())];
      const auto index = static_cast<size_t>(partition.partition);
      if (topic.ok() && index < topic->partitions.size() &&
          topic->partitions[index].leader == partition.leader)
        continue;
      co_return UnavailableError("Broker {} does not confirm that broker {} still leads {}-{}. Try again.",
                                 node.value(), partition.leader.value(), partition.topic,
                                 partition.partition);
    }
  }
  co_return OkStatus();
}

}  // namespace

env::Task<StatusOr<std::vector<PartitionProducer>>> DescribeProducers(
    ClusterClient& client, std::vector<PartitionWithLeader> partitions) {
  std::map<NodeId, DescribeProducersRequest> requests;
  for (const PartitionWithLeader& partition : partitions) {
    auto& entries = requests[partition.leader].topics;
    if (entries.empty() || entries.back().name.view() != partition.topic)
      entries.emplace_back().name = partition.topic;
    entries.back().partition_indexes.push_back(partition.partition);
  }
  std::vector<PartitionProducer> producers;
  for (auto& request : requests) {
    const Route route = Route::Broker(request.first);
    DOHLE_CO_ASSIGN_OR_RETURN(const auto response, co_await client.Call<DescribeProducersResponse>(
                                                       route, std::move(request.second)));
    for (const auto& topic : response.message.topics) {
      for (const auto& result : topic.partitions) {
        const TopicPartition partition{CopyTopicName(topic.name), PartitionIndex(result.partition_index)};
        DOHLE_CO_RETURN_IF_ERROR(
            TransactionResult("read the producers of", ToString(partition), result.error_code));
        for (const auto& state : result.active_producers)
          producers.push_back({partition, route.broker, state.producer_id, state.producer_epoch,
                               state.coordinator_epoch, state.last_sequence, state.last_timestamp,
                               state.current_txn_start_offset});
      }
    }
  }
  std::ranges::sort(producers, {}, [](const PartitionProducer& producer) {
    return std::tie(producer.partition, producer.id);
  });
  co_return producers;
}

env::Task<StatusOr<std::vector<TransactionInfo>>> DescribeTransactions(ClusterClient& client,
                                                                       NodeId coordinator,
                                                                       std::vector<std::string> ids) {
  DescribeTransactionsRequest request;
  for (const std::string& id : ids) request.transactional_ids.emplace_back(id);
  const Route route = Route::Broker(coordinator);
  DOHLE_CO_ASSIGN_OR_RETURN(const auto response,
                            co_await client.Call<DescribeTransactionsResponse>(route, std::move(request)));
  std::vector<TransactionInfo> found;
  for (const auto& entry : response.message.transaction_states) {
    if (ErrorFromCode(entry.error_code) == ErrorCode::kTransactionalIdNotFound) continue;
    const std::string id(entry.transactional_id);
    DOHLE_CO_RETURN_IF_ERROR(TransactionResult("describe the transactional id", id, entry.error_code));
    const std::string state(entry.transaction_state);
    const bool open = state == "Ongoing" || state.starts_with("Prepare");
    found.push_back({id,
                     coordinator,
                     state,
                     entry.producer_id,
                     entry.producer_epoch,
                     entry.transaction_timeout_ms,
                     open ? entry.transaction_start_time_ms : -1,
                     {}});
    for (const auto& topic : entry.topics) {
      for (const int32_t index : topic.partitions)
        found.back().partitions.insert({std::string(topic.topic), PartitionIndex(index)});
    }
  }
  co_return found;
}

env::Task<StatusOr<std::vector<TransactionInfo>>> ListTransactions(ClusterClient& client,
                                                                   std::vector<int64_t> producer_ids) {
  constexpr size_t kIdsPerRequest = 1000;
  DOHLE_CO_ASSIGN_OR_RETURN(const auto coordinators, co_await TransactionCoordinators(client));
  const std::set<NodeId> nodes(coordinators.begin(), coordinators.end());
  std::map<std::string, TransactionInfo> found;
  for (const NodeId node : nodes) {
    ListTransactionsRequest request;
    request.producer_id_filters = producer_ids;
    const Route route = Route::Broker(node);
    DOHLE_CO_ASSIGN_OR_RETURN(const auto response,
                              co_await client.Call<ListTransactionsResponse>(route, std::move(request)));
    DOHLE_CO_RETURN_IF_ERROR(TransactionResult("list the transactions of broker",
                                               std::to_string(node.value()), response.message.error_code));
    std::vector<std::string> ids;
    for (const auto& listed : response.message.transaction_states) {
      ids.emplace_back(listed.transactional_id.view());
      if (ids.size() < kIdsPerRequest && &listed != &response.message.transaction_states.back()) continue;
      DOHLE_CO_ASSIGN_OR_RETURN(const auto described, co_await DescribeTransactions(client, node, ids));
      for (const TransactionInfo& info : described) found[info.id] = info;
      ids.clear();
    }
  }
  // If a coordinator has moved in the meantime, its ids may be in neither broker's list.
  DOHLE_CO_ASSIGN_OR_RETURN(const auto later_coordinators, co_await TransactionCoordinators(client));
  if (later_coordinators != coordinators)
    co_return absl::UnavailableError("The transaction coordinators are moving. Try again.");
  std::vector<TransactionInfo> transactions;
  transactions.reserve(found.size());
  for (auto& entry : found) transactions.push_back(std::move(entry.second));
  co_return transactions;
}

env::Task<StatusOr<std::vector<OpenTransaction>>> FindOpenTransactions(
    ClusterClient& client, std::vector<PartitionWithLeader> partitions, bool read_acls) {
  DOHLE_CO_ASSIGN_OR_RETURN(const auto before, co_await DescribeProducers(client, partitions));
  std::map<std::pair<TopicPartition, int64_t>, int64_t> start_offsets;
  std::set<int64_t> ids;
  for (const PartitionProducer& producer : before) {
    if (producer.start_offset < 0) continue;
    start_offsets[{producer.partition, producer.id}] = producer.start_offset;
    ids.insert(producer.id);
  }
  std::vector<OpenTransaction> open;
  if (ids.empty()) co_return open;

  const std::vector<int64_t> producer_ids(ids.begin(), ids.end());
  DOHLE_CO_ASSIGN_OR_RETURN(const auto transactions, co_await ListTransactions(client, producer_ids));
  DOHLE_CO_ASSIGN_OR_RETURN(const auto after, co_await DescribeProducers(client, partitions));
  std::vector<PartitionWithLeader> suspected;
  for (const PartitionProducer& producer : after) {
    const auto earlier = start_offsets.find({producer.partition, producer.id});
    if (earlier == start_offsets.end() || earlier->second != producer.start_offset) continue;
    open.push_back({producer, std::nullopt});
    // The epochs may differ, because a coordinator raises the epoch before it writes the markers.
    for (const TransactionInfo& transaction : transactions) {
      if (transaction.producer_id == producer.id && transaction.partitions.contains(producer.partition))
        open.back().owner = transaction;
    }
    const TopicPartition& partition = producer.partition;
    // A request must not name a partition twice.
    const bool repeated = !suspected.empty() && suspected.back().topic == partition.topic &&
                          suspected.back().partition == partition.partition.value();
    if (!open.back().owner && !repeated)
      suspected.push_back({partition.topic, partition.partition.value(), producer.broker});
  }
  if (suspected.empty()) co_return open;
  DOHLE_CO_RETURN_IF_ERROR(co_await CheckTransactionsAreVisible(client, read_acls));
  DOHLE_CO_RETURN_IF_ERROR(co_await CheckCoordinatorsKnowLeaders(client, suspected));
  DOHLE_CO_RETURN_IF_ERROR(co_await CheckStillLeading(client, std::move(suspected)));
  co_return open;
}

}  // namespace dohle::kafka::client
