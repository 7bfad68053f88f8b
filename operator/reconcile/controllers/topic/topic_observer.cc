#include "operator/reconcile/controllers/topic/topic_observer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "lib/base/rule.h"
#include "lib/kafka/client/kafka_status.h"
#include "operator/reconcile/controllers/topic/growth_review.h"
#include "operator/reconcile/controllers/topic/topic_plan.h"

namespace dohle::reconcile {
namespace {

// With more candidates than this, all topics are listed instead of being described by name.
constexpr size_t kMaxDescribedByName = 200;
constexpr absl::Duration kDeletedTopicTtl = absl::Minutes(1);

template <typename Value>
const Value* FindByTopic(const StringMap<Value>& map, const TopicResource& resource) {
  const auto found = map.find(resource.KafkaName());
  return found == map.end() ? nullptr : &found->second;
}

// A Topic with an invalid spec only reports its errors, and does not compete for its topic.
bool IsInert(const TopicResource& resource) { return !resource.errors.empty() && !resource.meta.deleting(); }

std::optional<TopicScaling> ScalingOf(const TopicResource& resource, const TopicInputs& inputs) {
  const api::TopicSpec& spec = resource.spec;
  if (!spec.autoscaling || !inputs.scaling) return std::nullopt;
  std::optional<TopicScaling> scaling = inputs.scaling(resource.KafkaName());
  // The autoscaler may have made its request for an earlier spec, which still allowed the keys to move.
  const bool strict = !spec.preserve_key_order && spec.autoscaling->key_order == api::KeyOrder::kStrict;
  if (scaling && scaling->moves_keys && strict) scaling.reset();
  return scaling;
}

env::Task<Status> FetchTopicConfigs(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                                    TopicSnapshot* snapshot) {
  std::vector<std::string> needed, others;
  for (const TopicCandidate& candidate : *candidates) {
    const TopicResource& resource = *candidate.resource;
    const ObservedTopic* topic = FindByTopic(snapshot->topics, resource);
    if (topic == nullptr || !candidate.owns_topic()) continue;
    if (NeedsConfigs(resource, candidate.status(), topic)) {
      if (needed.size() < kMaxTopicsPerPass) needed.push_back(resource.KafkaName());
    } else if (candidate.in_slice) {
      others.push_back(resource.KafkaName());
    }
  }
  needed.insert(needed.end(), others.begin(), others.end());
  auto described = co_await kafka->admin.DescribeTopicConfigs(needed);
  for (size_t i = 0; i < needed.size(); ++i) {
    if (described[i].ok()) {
      snapshot->configs.emplace(std::move(needed[i]), std::move(*described[i]));
    } else if (!kafka::client::KafkaError(described[i].status())) {
      co_return described[i].status();
    }
  }
  co_return OkStatus();
}

}  // namespace

env::Task<Status> TopicObserver::Observe(KafkaClient* kafka, bool full_resync,
                                         std::vector<TopicCandidate>* candidates, TopicSnapshot* snapshot) {
  absl::erase_if(deleted_, [&](const auto& entry) { return entry.second <= clock_.Now(); });
  DOHLE_CO_ASSIGN_OR_RETURN(snapshot->cluster, co_await kafka->cluster_admin.DescribeCluster());
  if (full_resync || candidates->size() > kMaxDescribedByName) {
    DOHLE_CO_RETURN_IF_ERROR(co_await ListAllTopics(kafka, snapshot));
  } else {
    DOHLE_CO_RETURN_IF_ERROR(co_await DescribeCandidates(kafka, candidates, snapshot));
  }
  for (TopicCandidate& candidate : *candidates) ClaimTopic(candidate, *snapshot);
  DOHLE_CO_RETURN_IF_ERROR(co_await FetchTopicConfigs(kafka, candidates, snapshot));
  const bool needs_defaults = std::ranges::any_of(*candidates, [&](const TopicCandidate& candidate) {
    return NeedsBrokerConfig(*candidate.resource, full_resync, *snapshot);
  });
  if (needs_defaults) co_await brokers_.RefreshConfig(&kafka->cluster_admin, &snapshot->cluster);
  brokers_.Describe(snapshot->cluster, clock_.Now(), snapshot->observed);
  co_return OkStatus();
}

void TopicObserver::IgnoreDeleted(const std::vector<TopicId>& topics) {
  for (const TopicId& id : topics) deleted_[id] = clock_.Now() + kDeletedTopicTtl;
}

void TopicObserver::AddTopic(const std::string& name, const kafka::client::TopicDescription& topic,
                             TopicSnapshot& snapshot) const {
  if (deleted_.contains(topic.id)) return;
  ObservedTopic observed;
  observed.id = topic.id;
  observed.partitions = static_cast<int32_t>(topic.partitions.size());
  if (!topic.partitions.empty()) {
    observed.replicas = static_cast<int32_t>(topic.partitions.front().replicas.size());
  }
  for (const auto& partition : topic.partitions)
    observed.uneven = observed.uneven || static_cast<int32_t>(partition.replicas.size()) != observed.replicas;
  observed.internal = topic.internal;
  snapshot.topics.emplace(name, observed);
}

env::Task<Status> TopicObserver::ListAllTopics(KafkaClient* kafka, TopicSnapshot* snapshot) const {
  DOHLE_CO_ASSIGN_OR_RETURN(const auto listed, co_await kafka->admin.ListTopics());
  snapshot->has_all_topics = true;
  snapshot->topics.reserve(listed.size());
  for (const kafka::client::TopicDescription& topic : listed) AddTopic(topic.name, topic, *snapshot);
  co_return OkStatus();
}

env::Task<Status> TopicObserver::DescribeCandidates(KafkaClient* kafka,
                                                    const std::vector<TopicCandidate>* candidates,
                                                    TopicSnapshot* snapshot) const {
  std::set<std::string> distinct;
  for (const TopicCandidate& candidate : *candidates) distinct.insert(candidate.resource->KafkaName());
  const std::vector<std::string> names(distinct.begin(), distinct.end());
  const auto described = co_await kafka->admin.DescribeTopics(names);
  for (size_t i = 0; i < names.size(); ++i) {
    const auto& topic = described[i];
    if (topic.ok()) {
      AddTopic(names[i], *topic, *snapshot);
    } else if (const auto error = kafka::client::KafkaError(topic.status());
               !error || *error == kafka::ErrorCode::kLeaderNotAvailable) {
      co_return topic.status();
    } else if (!absl::IsNotFound(topic.status()) && !absl::IsInvalidArgument(topic.status())) {
      snapshot->unknown.insert(names[i]);
    }
  }
  co_return OkStatus();
}

void TopicObserver::ClaimTopic(TopicCandidate& candidate, const TopicSnapshot& snapshot) {
  const TopicResource& resource = *candidate.resource;
  if (IsInert(resource)) return;
  const ObservedTopic* topic = FindByTopic(snapshot.topics, resource);
  candidate.ownership =
      owners_.Claim(resource, snapshot.cluster.cluster_id, topic == nullptr ? "" : ToString(topic->id));
}

bool TopicObserver::NeedsBrokerConfig(const TopicResource& resource, bool full_resync,
                                      const TopicSnapshot& snapshot) const {
  if (snapshot.observed.cluster.external && !resource.spec.replicas &&
      (full_resync || !brokers_.has_config()))
    return true;
  const kafka::client::TopicConfigs* configs = FindByTopic(snapshot.configs, resource);
  return configs != nullptr && OmitsRetention(resource.spec.config, *configs);
}

env::Task<void> ObserveReaders(KafkaClient* kafka, const std::vector<TopicCandidate>* candidates,
                               const TopicInputs* inputs, TopicSnapshot* snapshot) {
  for (const TopicCandidate& candidate : *candidates) {
    const TopicResource& resource = *candidate.resource;
    const ObservedTopic* topic = FindByTopic(snapshot->topics, resource);
    if (topic == nullptr || !candidate.owns_topic() ||
        !NeedsReaders(resource, *topic, ScalingOf(resource, *inputs)))
      continue;
    if (!snapshot->readers) snapshot->readers = co_await kafka::client::FindTopicReaders(kafka->client);
    if (!resource.spec.preserve_key_order) continue;
    auto obstacle = co_await kafka::client::FindProducerObstacle(kafka->client, resource.KafkaName());
    snapshot->producer_obstacles[resource.KafkaName()] = std::move(obstacle);
  }
}

std::optional<TopicInput> PlannerInput(const TopicCandidate& candidate, const TopicSnapshot& snapshot,
                                       const TopicInputs& inputs) {
  const TopicResource& resource = *candidate.resource;
  const std::string& name = resource.KafkaName();
  TopicInput input = candidate.record->InputOf(resource);
  if (!snapshot.observed.available() || IsInert(resource)) {
    if (inputs.deletions != nullptr) input.pending = inputs.deletions->Find(resource, "");
    return input;
  }
  if (snapshot.unknown.contains(name) || !candidate.ownership) return std::nullopt;
  input.ownership = *candidate.ownership;
  input.topic = FindByTopic(snapshot.topics, resource);
  if (inputs.deletions != nullptr && input.topic != nullptr)
    input.pending = inputs.deletions->Find(resource, ToString(input.topic->id));
  // During the grace period, the deleted Topic still counts as the owner, so that a Topic of another tenant
  // cannot take over its records.
  if (input.pending != nullptr && input.status->topic_id != input.pending->topic_id() &&
      !MayCancel(resource, input.pending->topic))
    input.ownership = {.other_owner = input.pending->topic.meta.name, .successor = std::nullopt};
  input.configs = FindByTopic(snapshot.configs, resource);
  input.replication = FindByTopic(snapshot.replication, resource);
  if (input.configs == nullptr && candidate.owns_topic() &&
      NeedsConfigs(resource, *input.status, input.topic))
    return std::nullopt;
  input.scaling = ScalingOf(resource, inputs);
  if (input.topic != nullptr && candidate.owns_topic() && DOHLE_RULE(review_growth) &&
      NeedsReaders(resource, *input.topic, input.scaling)) {
    // If the autoscaler requested the partitions after the observation, the topic's clients were not
    // examined. Wait for the next pass.
    const auto* of_producers = FindByTopic(snapshot.producer_obstacles, resource);
    if (!snapshot.readers || (resource.spec.preserve_key_order && of_producers == nullptr))
      return std::nullopt;
    input.growth_obstacle = CombineObstacles(kafka::client::FindGrowthObstacle(*snapshot.readers, name),
                                             of_producers == nullptr ? std::nullopt : *of_producers);
  }
  if (input.topic != nullptr && inputs.unread_partitions)
    input.unread_partitions = inputs.unread_partitions(name, input.topic->partitions);
  if (resource.spec.preserve_key_order && inputs.key_order) input.key_order = inputs.key_order(name);
  if (candidate.in_slice && inputs.metrics) input.metrics = inputs.metrics(name);
  return input;
}

}  // namespace dohle::reconcile
