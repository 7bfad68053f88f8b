#include "lib/kafka/client/cluster_admin.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <tuple>

#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/config_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/add_raft_voter_request.h"
#include "lib/kafka/messages/add_raft_voter_response.h"
#include "lib/kafka/messages/alter_partition_reassignments_request.h"
#include "lib/kafka/messages/alter_partition_reassignments_response.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"
#include "lib/kafka/messages/describe_quorum_request.h"
#include "lib/kafka/messages/describe_quorum_response.h"
#include "lib/kafka/messages/elect_leaders_request.h"
#include "lib/kafka/messages/elect_leaders_response.h"
#include "lib/kafka/messages/list_partition_reassignments_request.h"
#include "lib/kafka/messages/list_partition_reassignments_response.h"
#include "lib/kafka/messages/remove_raft_voter_request.h"
#include "lib/kafka/messages/remove_raft_voter_response.h"
#include "lib/kafka/messages/unregister_broker_request.h"
#include "lib/kafka/messages/unregister_broker_response.h"
#include "lib/kafka/messages/update_features_request.h"
#include "lib/kafka/messages/update_features_response.h"
#include "lib/kafka/replica_id.h"

namespace dohle::kafka::client {
namespace {

constexpr std::string_view kMetadataTopic = "__cluster_metadata";

std::vector<NodeId> Nodes(const std::vector<int32_t>& ids) {
  std::vector<NodeId> nodes;
  nodes.reserve(ids.size());
  for (const int32_t id : ids) nodes.emplace_back(id);
  return nodes;
}

std::vector<QuorumReplica> QuorumReplicas(
    const std::vector<DescribeQuorumResponse::ReplicaState>& described) {
  std::vector<QuorumReplica> replicas;
  for (const auto& replica : described) {
    replicas.push_back({NodeId(replica.replica_id), replica.replica_directory_id, replica.log_end_offset,
                        replica.last_caught_up_timestamp});
  }
  return replicas;
}

// Returns OK if `status` is one of the Kafka errors in `ignored`, and `status` otherwise.
template <typename... Codes>
Status Ignoring(const Status& status, Codes... ignored) {
  const std::optional<ErrorCode> error = KafkaError(status);
  return ((error == ignored) || ...) ? OkStatus() : status;
}

// Returns the values of a broker, or the cluster-wide ones for kNoNode. If `source` is set, it omits all others.
env::Task<StatusOr<std::map<std::string, std::string>>> DescribeBrokerResource(ClusterClient& client,
                                                                               NodeId broker,
                                                                               std::vector<std::string> keys,
                                                                               std::optional<int8_t> source) {
  ConfigQuery query{broker == kNoNode ? Route::Any() : Route::Broker(broker),
                    static_cast<int8_t>(ConfigChange::Kind::kBroker),
                    {broker == kNoNode ? std::string() : std::to_string(broker.value())},
                    std::move(keys)};
  std::map<std::string, std::string> values;
  ConfigVisitor visit = [&values, source](size_t, const DescribedConfigs& described) {
    for (const auto& config : described.configs) {
      if (config.value && (!source || config.config_source == *source))
        values.emplace(config.name.view(), View(config.value));
    }
  };
  const std::vector<Status> statuses =
      co_await DescribeResourceConfigs(client, std::move(query), std::move(visit));
  DOHLE_CO_RETURN_IF_ERROR(statuses.front());
  co_return values;
}

}  // namespace

env::Task<StatusOr<ClusterDescription>> ClusterAdmin::DescribeCluster() {
  DescribeClusterRequest request;
  request.include_fenced_brokers = true;
  auto response = co_await client_.Call<DescribeClusterResponse>(source_, std::move(request));
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(response->message));
  ClusterDescription description;
  description.cluster_id = std::string(response->message.cluster_id);
  for (const auto& broker : response->message.brokers) {
    description.brokers.push_back({NodeId(broker.broker_id),
                                   std::string(View(broker.rack)),
                                   broker.is_fenced,
                                   {std::string(broker.host), static_cast<uint16_t>(broker.port)}});
  }
  std::sort(description.brokers.begin(), description.brokers.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });
  co_return description;
}

env::Task<StatusOr<QuorumDescription>> ClusterAdmin::DescribeQuorum() {
  DescribeQuorumRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = Text(kMetadataTopic);
  topic.partitions.emplace_back();
  auto response = co_await client_.Call<DescribeQuorumResponse>(Route::Any(), std::move(request));
  if (!response.ok()) co_return response.status();
  const DescribeQuorumResponse& message = response->message;
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(message));
  if (message.topics.size() != 1 || message.topics[0].partitions.size() != 1) {
    co_return UnavailableError("the response does not include the metadata partition");
  }
  const auto& partition = message.topics[0].partitions[0];
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(partition));
  QuorumDescription quorum;
  quorum.leader = NodeId(partition.leader_id);
  quorum.leader_epoch = partition.leader_epoch;
  quorum.high_watermark = partition.high_watermark;
  quorum.voters = QuorumReplicas(partition.current_voters);
  quorum.observers = QuorumReplicas(partition.observers);
  co_return quorum;
}

env::Task<StatusOr<std::vector<OngoingReassignment>>> ClusterAdmin::ListReassignments() {
  ListPartitionReassignmentsRequest request;
  request.timeout_ms = kControllerTimeoutMs;
  auto response =
      co_await client_.Call<ListPartitionReassignmentsResponse>(Route::Controller(), std::move(request));
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(response->message));
  std::vector<OngoingReassignment> ongoing;
  for (const auto& topic : response->message.topics) {
    for (const auto& partition : topic.partitions) {
      ongoing.push_back({CopyTopicName(topic.name), partition.partition_index,
                         Nodes(partition.adding_replicas), Nodes(partition.removing_replicas)});
    }
  }
  co_return ongoing;
}

env::Task<std::vector<StatusOr<std::string>>> ClusterAdmin::DescribeTopicConfig(
    std::vector<std::string> topics, std::string key) {
  std::vector<StatusOr<std::string>> values(topics.size(),
                                            UnavailableError("the broker does not report {}", key));
  ConfigQuery query{
      .type = static_cast<int8_t>(ConfigChange::Kind::kTopic), .names = std::move(topics), .keys = {key}};
  ConfigVisitor visit = [&values, &key](size_t index, const DescribedConfigs& described) {
    for (const auto& config : described.configs) {
      if (config.name.view() == key) values[index] = std::string(View(config.value));
    }
  };
  const std::vector<Status> statuses =
      co_await DescribeResourceConfigs(client_, std::move(query), std::move(visit));
  for (size_t i = 0; i < statuses.size(); ++i) {
    if (!statuses[i].ok()) values[i] = statuses[i];
  }
  co_return values;
}

env::Task<StatusOr<std::map<std::string, std::string>>> ClusterAdmin::DescribeBrokerDefaults() {
  constexpr int8_t kDynamicDefaultBrokerConfig = 3;  // DescribeConfigsResponse.ConfigSource
  return DescribeBrokerResource(client_, kNoNode, {}, kDynamicDefaultBrokerConfig);
}

env::Task<StatusOr<std::map<std::string, std::string>>> ClusterAdmin::DescribeBrokerValues(
    NodeId broker, std::vector<std::string> keys, bool only_own) {
  constexpr int8_t kDynamicBrokerConfig = 2;  // DescribeConfigsResponse.ConfigSource
  return DescribeBrokerResource(client_, broker, std::move(keys),
                                only_own ? std::optional(kDynamicBrokerConfig) : std::nullopt);
}

env::Task<Status> ClusterAdmin::AlterReassignments(std::vector<Reassignment> reassignments) {
  Status first;
  for (const Slice slice : SplitByCount(reassignments.size())) {
    AlterPartitionReassignmentsRequest request;
    request.timeout_ms = kControllerTimeoutMs;
    std::map<std::string_view, size_t> topics;  // The index of each topic in request.topics.
    for (size_t i = slice.begin; i < slice.end; ++i) {
      const auto [topic, added] = topics.try_emplace(reassignments[i].topic, request.topics.size());
      if (added) request.topics.emplace_back().name = reassignments[i].topic;
      auto& partition = request.topics[topic->second].partitions.emplace_back();
      partition.partition_index = reassignments[i].partition;
      if (reassignments[i].replicas.empty()) continue;
      partition.replicas.emplace();
      for (const NodeId replica : reassignments[i].replicas) partition.replicas->push_back(replica.value());
    }
    auto response =
        co_await client_.Call<AlterPartitionReassignmentsResponse>(Route::Controller(), std::move(request));
    if (!response.ok()) co_return response.status();
    first.Update(StatusOfEntry(response->message));
    for (const auto& topic : response->message.responses) {
      for (const auto& partition : topic.partitions) {
        first.Update(Ignoring(StatusOfEntry(partition), ErrorCode::kNoReassignmentInProgress));
      }
    }
  }
  co_return first;
}

env::Task<Status> ClusterAdmin::ElectLeaders(std::vector<std::pair<std::string, int32_t>> partitions,
                                             bool unclean, ElectionResults* results) {
  // A controller rejects a request that would change more than 10,000 partitions. The limit here is much lower,
  // so that even a busy cluster responds to each request within the timeout.
  constexpr size_t kElectionsInOneRequest = 2000;
  std::vector<Slice> slices = SplitByCount(partitions.size(), kElectionsInOneRequest);
  if (partitions.empty()) slices.push_back({0, 0});
  Status first;
  for (const Slice slice : slices) {
    ElectLeadersRequest request;
    request.election_type = unclean ? 1 : 0;
    request.timeout_ms = kControllerTimeoutMs;
    request.topic_partitions.reset();
    if (!partitions.empty()) request.topic_partitions.emplace();
    std::map<std::string_view, size_t> topics;
    for (size_t i = slice.begin; i < slice.end; ++i) {
      const auto& [name, index] = partitions[i];
      const auto [topic, added] = topics.try_emplace(name, request.topic_partitions->size());
      if (added) request.topic_partitions->emplace_back().topic = name;
      (*request.topic_partitions)[topic->second].partitions.push_back(index);
    }
    const VersionRange versions{1, 2};  // These versions have the election type.
    auto response =
        co_await client_.Call<ElectLeadersResponse>(Route::Controller(), std::move(request), versions);
    if (!response.ok()) co_return response.status();
    first.Update(StatusFromKafka(response->message.error_code));
    for (const auto& topic : response->message.replica_election_results) {
      for (const auto& partition : topic.partition_result) {
        (*results)[{CopyTopicName(topic.topic), partition.partition_id}] =
            Ignoring(StatusOfEntry(partition), ErrorCode::kElectionNotNeeded);
      }
    }
  }
  co_return first;
}

env::Task<Status> ClusterAdmin::ElectPreferredLeaders(
    std::vector<std::pair<std::string, int32_t>> partitions) {
  ElectionResults results;
  Status first = co_await ElectLeaders(std::move(partitions), /*unclean=*/false, &results);
  for (const auto& [partition, result] : results)
    first.Update(Ignoring(result, ErrorCode::kPreferredLeaderNotAvailable));
  co_return first;
}

env::Task<Status> ClusterAdmin::AlterConfigs(std::vector<ConfigChange> changes) {
  // Only a broker itself can validate its own settings. Other brokers reject a request that names it.
  std::map<NodeId, std::vector<ConfigAlteration>> parts;
  // The index of each resource in its part.
  std::map<std::tuple<int32_t, int8_t, std::string_view>, size_t> places;
  for (const ConfigChange& change : changes) {
    int32_t id = kNoNode.value();
    if (change.kind == ConfigChange::Kind::kBroker && !change.forward_to_controller)
      std::from_chars(change.name.data(), change.name.data() + change.name.size(), id);
    std::vector<ConfigAlteration>& part = parts[NodeId(id)];
    const auto type = static_cast<int8_t>(change.kind);
    const size_t place = places.try_emplace({id, type, change.name}, part.size()).first->second;
    if (place == part.size()) part.push_back({type, change.name});
    part[place].changes.emplace_back(change.key, change.value);
  }
  Status first;
  for (auto& [broker, part] : parts) {
    Route route = broker == kNoNode ? Route::Controller() : Route::Broker(broker);
    const std::vector<Status> results =
        co_await AlterResourceConfigs(client_, std::move(route), std::move(part));
    for (const Status& result : results) first.Update(result);
  }
  co_return first;
}

env::Task<Status> ClusterAdmin::AddVoter(VoterEndpoint voter) {
  AddRaftVoterRequest request;
  request.timeout_ms = kControllerTimeoutMs;
  request.cluster_id.reset();
  request.voter_id = voter.id.value();
  request.voter_directory_id = voter.directory;
  request.listeners.push_back(
      {.name = voter.listener, .host = voter.endpoint.host, .port = voter.endpoint.port});
  auto response = co_await client_.Call<AddRaftVoterResponse>(Route::Controller(), std::move(request));
  if (!response.ok()) co_return response.status();
  co_return Ignoring(StatusOfEntry(response->message), ErrorCode::kDuplicateVoter);
}

env::Task<Status> ClusterAdmin::RemoveVoter(NodeId id, DirectoryId directory) {
  RemoveRaftVoterRequest request;
  request.cluster_id.reset();
  request.voter_id = id.value();
  request.voter_directory_id = directory;
  auto response = co_await client_.Call<RemoveRaftVoterResponse>(Route::Controller(), std::move(request));
  if (!response.ok()) co_return response.status();
  co_return Ignoring(StatusOfEntry(response->message), ErrorCode::kVoterNotFound);
}

env::Task<Status> ClusterAdmin::UnregisterBroker(NodeId id, bool must_exist) {
  UnregisterBrokerRequest request;
  request.broker_id = id.value();
  auto response = co_await client_.Call<UnregisterBrokerResponse>(Route::Controller(), std::move(request));
  if (!response.ok()) co_return response.status();
  const Status status = StatusOfEntry(response->message);
  co_return must_exist ? status : Ignoring(status, ErrorCode::kBrokerIdNotRegistered);
}

env::Task<Status> ClusterAdmin::UpdateFeature(std::string feature, int16_t level) {
  constexpr int8_t kUpgrade = 1, kSafeDowngrade = 2;  // FeatureUpdate.UpgradeType
  UpdateFeaturesRequest request;
  request.timeout_ms = kControllerTimeoutMs;
  request.feature_updates.push_back(
      {.feature = std::move(feature), .max_version_level = level, .upgrade_type = kUpgrade});
  request.validate_only = true;
  const Status as_upgrade = co_await SendFeatures(request);
  // The controller rejects an upgrade to a lower level, so try the change as a downgrade.
  if (KafkaError(as_upgrade) == ErrorCode::kInvalidUpdateVersion) {
    request.feature_updates.front().upgrade_type = kSafeDowngrade;
    const Status as_downgrade = co_await SendFeatures(request);
    if (!as_downgrade.ok()) co_return as_upgrade;
  } else if (!as_upgrade.ok()) {
    co_return as_upgrade;
  }
  request.validate_only = false;
  co_return co_await SendFeatures(request);
}

env::Task<Status> ClusterAdmin::SendFeatures(UpdateFeaturesRequest request) {
  const VersionRange versions{1, 2};  // These versions have upgrade_type and validate_only.
  auto response =
      co_await client_.Call<UpdateFeaturesResponse>(Route::Controller(), std::move(request), versions);
  if (!response.ok()) co_return response.status();
  Status status = StatusOfEntry(response->message);
  for (const auto& result : response->message.results) {
    status.Update(StatusOfEntry(result));
  }
  co_return status;
}

env::Task<StatusOr<std::vector<FeatureDescription>>> ClusterAdmin::DescribeFeatures() {
  DOHLE_CO_ASSIGN_OR_RETURN(BrokerVersions described, co_await DescribeVersions());
  co_return std::move(described.features);
}

env::Task<StatusOr<BrokerVersions>> ClusterAdmin::DescribeVersions() {
  ApiVersionsRequest request;
  request.client_software_name = Text::Copy(kDohleSoftwareName);
  request.client_software_version = "1";
  // Before version 4, brokers omit features whose minimum level is 0 (KAFKA-17011).
  const VersionRange versions{3, 4};
  auto response = co_await client_.Call<ApiVersionsResponse>(source_, std::move(request), versions);
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusFromKafka(response->message.error_code));
  std::map<std::string, FeatureDescription> features;
  for (const auto& feature : response->message.supported_features) {
    features[std::string(feature.name)].max_supported = feature.max_version;
    features[std::string(feature.name)].min_supported = feature.min_version;
  }
  for (const auto& feature : response->message.finalized_features) {
    features[std::string(feature.name)].finalized = feature.max_version_level;
  }
  BrokerVersions described;
  for (const auto& api : response->message.api_keys)
    described.apis.push_back({api.api_key, {api.min_version, api.max_version}});
  for (auto& [name, feature] : features) {
    feature.name = name;
    feature.epoch = response->message.finalized_features_epoch;
    described.features.push_back(std::move(feature));
  }
  co_return described;
}

}  // namespace dohle::kafka::client
