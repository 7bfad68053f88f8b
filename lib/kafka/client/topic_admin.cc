#include "lib/kafka/client/topic_admin.h"

#include <algorithm>

#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/config_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"
#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/delete_topics_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

namespace dohle::kafka::client {
namespace {

constexpr int8_t kTopicResource = 2;       // org.apache.kafka.common.config.ConfigResource.Type
constexpr int8_t kDynamicTopicConfig = 1;  // DescribeConfigsResponse.ConfigSource

constexpr VersionRange kMetadataVersions{10, 13};    // These versions return topic ids.
constexpr VersionRange kCreateTopicsVersions{7, 7};  // This version returns topic ids.
constexpr VersionRange kDeleteTopicsVersions{6, 6};  // This version accepts topic ids.

TopicDescription Describe(const MetadataResponse::MetadataResponseTopic& topic) {
  TopicDescription description;
  description.name = CopyTopicName(View(topic.name));
  description.id = topic.topic_id;
  description.internal = topic.is_internal;
  description.partitions.reserve(topic.partitions.size());
  for (const auto& partition : topic.partitions) {
    PartitionDescription& to = description.partitions.emplace_back();
    to.index = partition.partition_index;
    to.leader = NodeId(partition.leader_id);
    for (const int32_t id : partition.replica_nodes) to.replicas.emplace_back(id);
    for (const int32_t id : partition.isr_nodes) to.isr.emplace_back(id);
  }
  std::sort(description.partitions.begin(), description.partitions.end(),
            [](const auto& a, const auto& b) { return a.index < b.index; });
  return description;
}

}  // namespace

env::Task<StatusOr<std::vector<TopicDescription>>> TopicAdmin::ListTopics() {
  MetadataRequest request;
  request.topics.reset();
  request.allow_auto_topic_creation = false;
  auto response = co_await client_.Call<MetadataResponse>(source_, std::move(request), kMetadataVersions);
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusFromKafka(response->message.error_code));
  std::vector<TopicDescription> topics;
  topics.reserve(response->message.topics.size());
  for (const auto& topic : response->message.topics) {
    if (topic.partitions.empty() && topic.error_code == ToCode(ErrorCode::kLeaderNotAvailable))
      co_return UnavailableError("topic {} waits for the controller to complete its growth",
                                 View(topic.name));
    if (topic.name) topics.push_back(Describe(topic));
  }
  co_return topics;
}

env::Task<std::vector<StatusOr<TopicDescription>>> TopicAdmin::DescribeTopics(
    std::vector<std::string> names) {
  ItemResults<StatusOr<TopicDescription>> results(names.size());
  for (const Slice slice : SplitByCount(names.size())) {
    MetadataRequest request;
    request.allow_auto_topic_creation = false;
    for (size_t i = slice.begin; i < slice.end; ++i) {
      request.topics->emplace_back().name = names[i];
      results.Expect(names[i], i);
    }
    auto response = co_await client_.Call<MetadataResponse>(source_, std::move(request), kMetadataVersions);
    if (!response.ok()) co_return results.FailFrom(slice.begin, response.status());
    for (const auto& topic : response->message.topics) {
      const Status status = StatusFromKafka(topic.error_code);
      // A topic exists even if the response has an error because its partitions have no leaders.
      if (status.ok() || !topic.partitions.empty()) {
        results.Set(View(topic.name), Describe(topic));
      } else {
        results.Set(View(topic.name), status);
      }
    }
  }
  co_return results.Finish();
}

env::Task<std::vector<StatusOr<TopicId>>> TopicAdmin::CreateTopics(std::vector<NewTopic> topics) {
  ItemResults<StatusOr<TopicId>> results(topics.size());
  std::vector<size_t> costs;
  for (const NewTopic& topic : topics) {
    const size_t partitions =
        std::max(static_cast<size_t>(std::max(topic.partitions, 0)), topic.assignment.size());
    costs.push_back(1 + partitions + topic.configs.size());
  }
  for (const Slice slice : SplitByCost(costs)) {
    CreateTopicsRequest request;
    request.timeout_ms = kControllerTimeoutMs;
    for (size_t i = slice.begin; i < slice.end; ++i) {
      auto& topic = request.topics.emplace_back();
      topic.name = topics[i].name;
      topic.num_partitions = topics[i].partitions;
      topic.replication_factor = topics[i].replication_factor;
      for (const std::vector<NodeId>& replicas : topics[i].assignment) {
        auto& partition = topic.assignments.emplace_back();
        partition.partition_index = static_cast<int32_t>(topic.assignments.size()) - 1;
        for (const NodeId id : replicas) partition.broker_ids.push_back(id.value());
        topic.num_partitions = topic.replication_factor = -1;
      }
      for (const auto& [key, value] : topics[i].configs) {
        topic.configs.push_back({.name = key, .value = Text(value)});
      }
      results.Expect(topics[i].name, i);
    }
    auto response = co_await client_.Call<CreateTopicsResponse>(Route::Controller(), std::move(request),
                                                                kCreateTopicsVersions);
    if (!response.ok()) co_return results.FailFrom(slice.begin, response.status());
    for (const auto& topic : response->message.topics) {
      const Status status = StatusOfEntry(topic);
      results.Set(topic.name.view(), status.ok() ? StatusOr<TopicId>(topic.topic_id) : status);
    }
  }
  co_return results.Finish();
}

env::Task<std::vector<Status>> TopicAdmin::DeleteTopics(std::vector<TopicId> ids) {
  ItemResults<Status, TopicId> results(ids.size());
  for (const Slice slice : SplitByCount(ids.size())) {
    DeleteTopicsRequest request;
    request.timeout_ms = kControllerTimeoutMs;
    for (size_t i = slice.begin; i < slice.end; ++i) {
      request.topics.emplace_back().topic_id = ids[i];
      results.Expect(ids[i], i);
    }
    auto response = co_await client_.Call<DeleteTopicsResponse>(Route::Controller(), std::move(request),
                                                                kDeleteTopicsVersions);
    if (!response.ok()) co_return results.FailFrom(slice.begin, response.status());
    for (const auto& topic : response->message.responses) {
      results.Set(topic.topic_id, StatusOfEntry(topic));
    }
  }
  co_return results.Finish();
}

env::Task<std::vector<Status>> TopicAdmin::CreatePartitions(std::vector<TopicGrowth> topics) {
  ItemResults<Status> results(topics.size());
  std::vector<size_t> costs;
  for (const TopicGrowth& topic : topics) costs.push_back(static_cast<size_t>(std::max(topic.added, 1)));
  for (const Slice slice : SplitByCost(costs)) {
    CreatePartitionsRequest request;
    request.timeout_ms = kControllerTimeoutMs;
    for (size_t i = slice.begin; i < slice.end; ++i) {
      auto& topic = request.topics.emplace_back();
      topic.name = topics[i].name;
      topic.count = topics[i].partitions;
      topic.assignments.reset();
      results.Expect(topics[i].name, i);
    }
    auto response = co_await client_.Call<CreatePartitionsResponse>(Route::Controller(), std::move(request));
    if (!response.ok()) co_return results.FailFrom(slice.begin, response.status());
    for (const auto& topic : response->message.results) {
      results.Set(topic.name.view(), StatusOfEntry(topic));
    }
  }
  co_return results.Finish();
}

env::Task<std::vector<StatusOr<TopicConfigs>>> TopicAdmin::DescribeTopicConfigs(
    std::vector<std::string> topics) {
  std::vector<StatusOr<TopicConfigs>> results(topics.size());
  ConfigQuery query{.type = kTopicResource, .names = std::move(topics)};
  ConfigVisitor visit = [&results](size_t index, const DescribedConfigs& described) {
    TopicConfigs& configs = results[index].emplace();
    for (const auto& config : described.configs) {
      if (config.config_source == kDynamicTopicConfig)
        configs.emplace(config.name.view(), View(config.value));
    }
  };
  const std::vector<Status> statuses =
      co_await DescribeResourceConfigs(client_, std::move(query), std::move(visit));
  for (size_t i = 0; i < statuses.size(); ++i) {
    if (!statuses[i].ok()) results[i] = statuses[i];
  }
  co_return results;
}

env::Task<std::vector<Status>> TopicAdmin::AlterTopicConfigs(std::vector<TopicConfigChange> changes) {
  std::vector<ConfigAlteration> resources;
  for (TopicConfigChange& change : changes)
    resources.push_back({kTopicResource, std::move(change.topic), std::move(change.changes)});
  return AlterResourceConfigs(client_, Route::Controller(), std::move(resources));
}

}  // namespace dohle::kafka::client
