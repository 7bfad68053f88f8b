#include "tests/sim/admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/kafka/messages/alter_partition_reassignments_request.h"
#include "lib/kafka/messages/alter_partition_reassignments_response.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_records_response.h"
#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/delete_topics_response.h"
#include "lib/kafka/messages/describe_configs_request.h"
#include "lib/kafka/messages/describe_configs_response.h"
#include "lib/kafka/messages/incremental_alter_configs_request.h"
#include "lib/kafka/messages/incremental_alter_configs_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::sim {
namespace {

constexpr int8_t kTopicResource = 2;
constexpr int8_t kGroupResource = 32;
constexpr std::string_view kRetention = "retention.ms";

Status ToStatus(int16_t error) {
  const kafka::ErrorCode code = kafka::ErrorFromCode(error);
  if (code == kafka::ErrorCode::kNone) return OkStatus();
  const StatusCode status =
      code == kafka::ErrorCode::kTopicAlreadyExists ? StatusCode::kAlreadyExists : StatusCode::kUnavailable;
  return MakeStatus(status, "{}", kafka::Name(code));
}

void CompareTopic(const std::string& name, const TopicModel& expected,
                  const kafka::MetadataResponse_MetadataResponseTopic* found,
                  std::vector<std::string>* differences) {
  if (expected.state == TopicModel::State::kUnknown) return;
  if (expected.state == TopicModel::State::kAbsent) {
    if (found != nullptr) differences->push_back(fmt::format("topic {} was deleted but still exists", name));
  } else if (found == nullptr) {
    differences->push_back(fmt::format("topic {} was created but does not exist", name));
  } else if (found->topic_id != expected.id) {
    differences->push_back(fmt::format("topic {} has an unexpected id", name));
  } else if (found->partitions.size() != static_cast<size_t>(expected.partitions)) {
    differences->push_back(fmt::format("topic {} has {} partitions", name, found->partitions.size()));
  }
}

env::Task<bool> AlterResource(Client* client, int8_t type, std::string name,
                              std::map<std::string, std::string> configs) {
  kafka::IncrementalAlterConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = type;
  resource.resource_name = kafka::Text::Copy(name);
  for (const auto& [key, value] : configs) {
    auto& config = resource.configs.emplace_back();
    config.name = kafka::Text::Copy(key);
    config.value = kafka::Text::Copy(value);
  }
  auto response = co_await client->Call<kafka::IncrementalAlterConfigsResponse>(RequestTarget::Any(),
                                                                                std::move(request), 1);
  co_return response.ok() && response->message.responses.at(0).error_code == 0;
}

}  // namespace

env::Task<StatusOr<std::string>> DescribeSetting(Client* client, std::string topic, std::string key) {
  kafka::DescribeConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = kTopicResource;
  resource.resource_name = kafka::Text::Copy(topic);
  resource.configuration_keys->push_back(kafka::Text::Copy(key));
  auto response =
      co_await client->Call<kafka::DescribeConfigsResponse>(RequestTarget::Any(), std::move(request), 4);
  if (!response.ok()) co_return response.status();
  const auto& result = response->message.results.at(0);
  if (result.error_code != 0) co_return ToStatus(result.error_code);
  if (result.configs.empty()) co_return std::string();
  co_return std::string(result.configs.at(0).value->view());
}

env::Task<StatusOr<Uuid>> CreateTopic(Client* client, NewTopic topic) {
  kafka::CreateTopicsRequest request;
  request.timeout_ms = 5000;
  auto& creatable = request.topics.emplace_back();
  creatable.name = kafka::Text::Copy(topic.name);
  creatable.num_partitions = topic.partitions;
  creatable.replication_factor = topic.replication_factor;
  if (!topic.replicas.empty()) {
    creatable.num_partitions = -1;
    creatable.assignments.emplace_back().broker_ids = topic.replicas;
  }
  for (const auto& [name, value] : topic.configs) {
    auto& config = creatable.configs.emplace_back();
    config.name = kafka::Text::Copy(name);
    config.value = kafka::Text::Copy(value);
  }
  auto response =
      co_await client->Call<kafka::CreateTopicsResponse>(RequestTarget::Any(), std::move(request), 7);
  if (!response.ok()) co_return response.status();
  const auto& result = response->message.topics.at(0);
  if (result.error_code != 0) co_return ToStatus(result.error_code);
  co_return result.topic_id;
}

env::Task<bool> DeleteTopic(Client* client, std::string name) {
  kafka::DeleteTopicsRequest request;
  request.timeout_ms = 5000;
  request.topics.emplace_back().name = kafka::Text::Copy(name);
  auto response =
      co_await client->Call<kafka::DeleteTopicsResponse>(RequestTarget::Any(), std::move(request), 6);
  co_return response.ok() && response->message.responses.at(0).error_code == 0;
}

env::Task<void> DeleteRecords(Client* client, TopicPartition partition, int64_t offset) {
  kafka::DeleteRecordsRequest request;
  request.timeout_ms = 3000;
  auto& topic = request.topics.emplace_back();
  topic.name = kafka::Text::Copy(partition.topic);
  topic.partitions.emplace_back().offset = offset;
  topic.partitions.back().partition_index = partition.partition.value();
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  (void)co_await client->Call<kafka::DeleteRecordsResponse>(leader, std::move(request), 2);
  client->Forget(leader);
}

env::Task<void> GrowTopic(Client* client, std::string name, int32_t partitions) {
  kafka::CreatePartitionsRequest request;
  request.timeout_ms = 5000;
  auto& topic = request.topics.emplace_back();
  topic.name = kafka::Text::Copy(name);
  topic.count = partitions;
  topic.assignments.reset();
  (void)co_await client->Call<kafka::CreatePartitionsResponse>(RequestTarget::Any(), std::move(request), 3);
}

env::Task<bool> AlterTopic(Client* client, std::string name, std::map<std::string, std::string> configs) {
  return AlterResource(client, kTopicResource, std::move(name), std::move(configs));
}

env::Task<bool> AlterGroup(Client* client, std::string id, std::map<std::string, std::string> configs) {
  return AlterResource(client, kGroupResource, std::move(id), std::move(configs));
}

env::Task<Status> CheckFullIsr(Client* client) {
  kafka::MetadataRequest request;
  request.topics.reset();
  auto response =
      co_await client->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
  if (!response.ok()) co_return response.status();
  for (const auto& topic : response->message.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.leader_id >= 0 && partition.isr_nodes.size() == partition.replica_nodes.size()) continue;
      co_return UnavailableError("{}-{} is led by {}, {} of {} replicas are in sync", topic.name->view(),
                                 partition.partition_index, partition.leader_id, partition.isr_nodes.size(),
                                 partition.replica_nodes.size());
    }
  }
  co_return OkStatus();
}

env::Task<Status> MoveReplicas(Client* client, TopicPartition partition, std::vector<int32_t> brokers) {
  kafka::MetadataRequest describe;
  describe.topics.emplace().emplace_back().name = kafka::Text::Copy(partition.topic);
  const auto described =
      co_await client->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(describe), 12);
  if (!described.ok()) co_return described.status();
  for (const auto& state : described->message.topics.at(0).partitions) {
    if (state.partition_index == partition.partition.value() &&
        std::ranges::is_permutation(state.replica_nodes, brokers))
      co_return OkStatus();
  }
  kafka::AlterPartitionReassignmentsRequest request;
  auto& topic = request.topics.emplace_back();
  topic.name = kafka::Text::Copy(partition.topic);
  topic.partitions.emplace_back().partition_index = partition.partition.value();
  topic.partitions[0].replicas = std::move(brokers);
  (void)co_await client->Call<kafka::AlterPartitionReassignmentsResponse>(RequestTarget::Any(),
                                                                          std::move(request), 0);
  co_return UnavailableError("{} has other replicas", ToString(partition));
}

Admin::Admin(env::Env& env, std::vector<env::Endpoint> brokers, Control& control, ClusterModel& model)
    : env_(env), client_(env, std::move(brokers), "admin"), control_(control), model_(model) {}

env::Task<void> Admin::Run() {
  ++control_.running;
  while (!control_.stopping) {
    co_await Pause(control_, absl::Milliseconds(static_cast<int64_t>(env_.random.Below(1000))));
    const std::string name = Pick();
    const uint64_t choice = env_.random.Below(6);
    if (name.empty() || choice < 2) {
      co_await Create();
    } else if (choice == 2) {
      co_await Delete(name);
    } else {
      co_await Alter(name);
    }
  }
  client_.Disconnect();
  --control_.running;
}

std::string Admin::Pick() {
  std::vector<std::string> present;
  for (const auto& [name, topic] : model_) {
    if (topic.state == TopicModel::State::kPresent && name.starts_with("made-")) present.push_back(name);
  }
  return present.empty() ? "" : present[env_.random.Below(present.size())];
}

env::Task<void> Admin::Create() {
  NewTopic topic;
  topic.name = fmt::format("made-{}", next_topic_++);
  topic.partitions = static_cast<int32_t>(1 + env_.random.Below(3));
  const std::string retention_ms = fmt::format("{}", next_retention_ms_++);
  topic.configs[std::string(kRetention)] = retention_ms;
  TopicModel& model = model_[topic.name];
  model.partitions = topic.partitions;
  model.retention_ms = {retention_ms};
  model.acknowledged_retention_ms = retention_ms;
  auto created = co_await CreateTopic(&client_, topic);
  if (!created.ok()) co_return;
  model.id = *created;
  model.state = TopicModel::State::kPresent;
}

env::Task<void> Admin::Delete(std::string name) {
  TopicModel& model = model_[name];
  model.state = TopicModel::State::kUnknown;
  const bool deleted = co_await DeleteTopic(&client_, name);
  if (deleted) model.state = TopicModel::State::kAbsent;
}

env::Task<void> Admin::Alter(std::string name) {
  TopicModel& model = model_[name];
  const std::string retention_ms = fmt::format("{}", next_retention_ms_++);
  model.retention_ms.insert(retention_ms);
  const std::map<std::string, std::string> configs{{std::string(kRetention), retention_ms}};
  const bool altered = co_await AlterTopic(&client_, name, configs);
  if (!altered) co_return;
  // The previously acknowledged value is now obsolete. Unacknowledged values stay, because their requests may
  // still arrive late.
  model.retention_ms.erase(std::exchange(model.acknowledged_retention_ms, retention_ms));
}

env::Task<StatusOr<std::vector<std::string>>> CompareWithModel(Client* client, const ClusterModel* model) {
  std::vector<std::string> differences;
  kafka::MetadataRequest request;
  request.topics.reset();
  auto response =
      co_await client->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
  if (!response.ok()) co_return response.status();
  std::map<std::string_view, const kafka::MetadataResponse_MetadataResponseTopic*> found;
  for (const auto& topic : response->message.topics) found[topic.name->view()] = &topic;
  for (const auto& [name, expected] : *model) {
    const auto topic = found.find(name);
    CompareTopic(name, expected, topic == found.end() ? nullptr : topic->second, &differences);
  }
  if (!differences.empty()) co_return differences;
  for (const auto& [name, expected] : *model) {
    if (expected.state != TopicModel::State::kPresent || expected.retention_ms.empty()) continue;
    auto retention_ms = co_await DescribeSetting(client, name, std::string(kRetention));
    if (!retention_ms.ok()) co_return retention_ms.status();
    if (!expected.retention_ms.contains(*retention_ms)) {
      differences.push_back(fmt::format("topic {}: retention.ms is {}, but the acknowledged value was {}",
                                        name, *retention_ms, expected.acknowledged_retention_ms));
    }
  }
  co_return differences;
}

}  // namespace dohle::sim
