#include "operator/reconcile/scalers/partition_scaler.h"

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/kafka/volume_reserve.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/scalers/partition_inputs.h"

namespace dohle::reconcile::autoscaling {
namespace {

constexpr absl::Duration kPartitionSampleInterval = absl::Seconds(1);
// The longest time for which a new sample goes unnoticed.
constexpr absl::Duration kNewSampleCheckInterval = absl::Milliseconds(200);
// A request for more partitions expires if it has not been applied within this time.
constexpr int64_t kGrowthRequestTtlMs = 60'000;
// The topic reconciler reads the groups again before it adds partitions, so an older result does no harm.
constexpr absl::Duration kTopicReadersTtl = absl::Seconds(5);

bool IsBehind(const GroupLag& group, double seconds) {
  return std::any_of(group.partitions.begin(), group.partitions.end(),
                     [seconds](const auto& partition) { return partition.seconds > seconds; });
}

int32_t MaxPartitionsThatFit(const kafka::client::TopicDescription& topic, int64_t brokers,
                             int64_t replicas) {
  if (brokers == 0 || topic.partitions.empty()) return INT32_MAX;
  const auto each = static_cast<int64_t>(std::max<size_t>(topic.partitions.front().replicas.size(), 1));
  const int64_t more = std::max<int64_t>(brokers * kMaxReplicasPerBroker - replicas, 0) / each;
  return static_cast<int32_t>(
      std::min<int64_t>(static_cast<int64_t>(topic.partitions.size()) + more, INT32_MAX));
}

}  // namespace

// There may be thousands of Topics, so the list is rebuilt only when a Topic or the number of Kafka clusters
// has changed.
void PartitionScaler::FindAutoscaledTopics(const TopicController& topics) {
  const std::pair now(topics.topics().changes(), topics.groups().size());
  if (std::exchange(scaled_version_, now) == now) return;
  scaled_.clear();
  for (const auto& [key, group] : topics.groups()) {
    for (const auto& [name, topic] : topics.topics().Under(key)) {
      // The load of a mirror must not cause a request that is granted after the promotion.
      const bool manages_topic = !topic->status.topic_id.empty() &&
                                 api::FindCondition(topic->status.conditions, kMirrorCondition) == nullptr;
      if (topic->spec.autoscaling && manages_topic && !topic->meta.deleting() && topic->errors.empty())
        scaled_[key].push_back(topic);
    }
  }
}

env::Task<void> PartitionScaler::Run(TopicController* topics, env::StopSignal* stop) {
  while (!stop->stopped()) {
    FindAutoscaledTopics(*topics);
    // An evaluation in progress refers to its entry, so a busy entry is erased in a later round.
    std::erase_if(clusters_, [topics](const auto& entry) {
      return !entry.second.busy && !topics->groups().contains(entry.first);
    });
    for (const auto& [key, group] : topics->groups()) {
      const auto known = clusters_.find(key);
      if (known != clusters_.end() && known->second.busy) continue;
      const auto scaled = scaled_.find(key);
      const SampleRef sample = dependencies_.samples(key);
      if (scaled == scaled_.end() || sample == nullptr) {
        if (known != clusters_.end()) clusters_.erase(known);
        continue;
      }
      if (group.reconciler->client() == nullptr) continue;
      if (!clusters_[key].window.Advance(sample, dependencies_.executor.clock().Now())) continue;
      EvaluationInput input{scaled->second, group.reconciler->client()};
      for (const auto& [name, topic] : group.reconciler->topics())
        input.replicas += int64_t{topic.partitions} * topic.replicas;
      clusters_[key].busy = true;
      // Each cluster has its own task, so that an unresponsive one does not delay the others.
      env::Spawn(dependencies_.executor, Evaluate(key, std::move(input), topics, stop));
    }
    co_await stop->SleepFor(scaled_.empty() ? kPartitionSampleInterval : kNewSampleCheckInterval);
  }
}

env::Task<void> PartitionScaler::Evaluate(std::string key, EvaluationInput input, TopicController* topics,
                                          env::StopSignal* stop) {
  kafka::client::Admin* const admin = &input.client->admin;
  Names names;
  for (const TopicRef& resource : input.resources) {
    PartitionLimits& limits = names.emplace(resource->KafkaName(), LimitsOf(resource->spec)).first->second;
    limits.approved_partitions = resource->approved_partitions;
  }
  Cluster& cluster = clusters_[key];
  std::erase_if(cluster.topics, [&](const auto& entry) { return !names.contains(entry.first); });
  std::vector<std::string> requested;
  for (const auto& [name, limits] : names) requested.push_back(name);
  const auto described = co_await admin->DescribeTopics(requested);
  const auto policies = co_await input.client->cluster_admin.DescribeTopicConfig(requested, "cleanup.policy");
  const auto view = co_await input.client->client.View();
  if (view.ok()) cluster.brokers = std::ssize(view->brokers);
  GroupsByTopic groups = NewLag(key, cluster, names);
  co_await CountConsumers(admin, &groups, &names);
  const ClusterSample& sample = *cluster.window.latest();
  // The requests above can take long. The rates and the keys are then unknown.
  const bool fresh = dependencies_.executor.clock().Now() <= sample.expires;
  bool changed = false;
  for (size_t i = 0; i < requested.size(); ++i) {
    if (!described[i].ok()) continue;
    const kafka::client::TopicDescription& topic = *described[i];
    PartitionObservation observed;
    observed.time_ms = sample.time.nanoseconds() / 1'000'000;
    observed.partitions = static_cast<int32_t>(topic.partitions.size());
    if (fresh) observed.bytes_in_per_second = cluster.window.BytesInPerSecond(topic.name);
    Topic& known = cluster.topics[topic.name];
    observed.keyless = fresh && sample.IsKeyless(topic.name, observed.partitions);
    if (policies[i].ok() && !policies[i]->empty())
      observed.compacted = policies[i]->find("compact") != std::string::npos;
    observed.max_partitions_that_fit = MaxPartitionsThatFit(topic, cluster.brokers, input.replicas);
    if (const auto found = groups.find(topic.name); found != groups.end()) {
      observed.groups = std::move(found->second);
    }
    co_await CheckObstacles(input.client.get(), &cluster, topic.name, names.at(topic.name), &observed);
    changed = Decide(known, names.at(topic.name), observed) || changed;
    known.scaling.moves_keys = known.scaling.partitions > 0 && !observed.keyless;
    known.report =
        PartitionReport(names.at(topic.name), observed, known.state, known.scaling.decision, known.report);
  }
  cluster.busy = false;
  if (changed && !stop->stopped()) topics->ScalingChanged(key);
}

absl::Duration PartitionScaler::SampleInterval(const std::string& key) const {
  return scaled_.contains(key) ? kPartitionSampleInterval : absl::InfiniteDuration();
}

// Returns the lag of each topic, or an empty map if it has not been measured since the previous call.
PartitionScaler::GroupsByTopic PartitionScaler::NewLag(const std::string& key, Cluster& cluster,
                                                       const Names& names) const {
  GroupsByTopic groups;
  const std::shared_ptr<const kafka::lag::LagSnapshot> lag = dependencies_.lag(key);
  if (lag == nullptr || lag == cluster.lag) return groups;
  cluster.lag = lag;
  for (const auto& [name, limits] : names) {
    if (limits.lag_seconds > 0) groups[name] = GroupsThatNeedPartitions(*lag, name);
  }
  return groups;
}

// Sets the number of members of the lagging groups.
env::Task<void> PartitionScaler::CountConsumers(kafka::client::Admin* admin, GroupsByTopic* topics,
                                                const Names* names) {
  std::vector<GroupLag*> behind;
  std::vector<std::string> requested;
  for (auto& [topic, groups] : *topics) {
    for (GroupLag& group : groups) {
      if (!IsBehind(group, names->find(topic)->second.lag_seconds)) continue;
      behind.push_back(&group);
      requested.push_back(group.group);
    }
  }
  if (requested.empty()) co_return;
  // Each request describes the groups of one protocol. DescribeGroups may report a group of another protocol as
  // dead, so the other responses take precedence.
  const auto classic = co_await admin->DescribeGroups(requested);
  const auto modern = co_await admin->DescribeConsumerGroups(requested);
  std::vector<kafka::client::GroupListing> as_streams;
  for (const std::string& id : requested) as_streams.push_back({.id = id, .type = "streams"});
  const auto streams = co_await admin->DescribeListedGroups(std::move(as_streams));
  for (size_t i = 0; i < behind.size(); ++i) {
    for (const auto* described : {&classic[i], &modern[i], &streams[i]}) {
      if (described->ok()) behind[i]->members = (*described)->members;
    }
  }
}

env::Task<void> PartitionScaler::CheckObstacles(KafkaClient* kafka, Cluster* cluster, std::string name,
                                                PartitionLimits limits, PartitionObservation* observed) {
  Topic& topic = cluster->topics[name];
  const bool requested = topic.scaling.partitions > observed->partitions;
  if (!requested && !WouldGrow(limits, *observed, topic.state)) co_return;
  const env::Clock& clock = dependencies_.executor.clock();
  if (clock.Now() >= cluster->readers_expire) {
    cluster->readers = co_await kafka::client::FindTopicReaders(kafka->client);
    const kafka::client::LogDirs log_dirs = co_await kafka->admin.DescribeLogDirs();
    cluster->has_full_volume = std::ranges::any_of(log_dirs.dirs, [](const auto& dir) {
      return dir.status.ok() && kafka::IsVolumeFull(dir.total_bytes, dir.usable_bytes);
    });
    cluster->readers_expire = clock.Now() + kTopicReadersTtl;
  }
  observed->obstacle = kafka::client::FindGrowthObstacle(cluster->readers, name);
  observed->has_full_volume = cluster->has_full_volume;
  // The pause after a request that is now withdrawn would claim that the topic has enough partitions.
  if (!IsSafeToGrow(limits, *observed)) topic.state.grown_ms.reset();
}

bool PartitionScaler::Decide(Topic& topic, const PartitionLimits& limits,
                             const PartitionObservation& observed) {
  const PartitionDecision before = std::move(topic.scaling.decision);
  topic.scaling.decision = DecidePartitions(limits, observed, topic.state);
  const PartitionDecision& now = topic.scaling.decision;
  if (now.grow) {
    topic.scaling.partitions = std::max(topic.scaling.partitions, now.wanted);
    topic.requested_ms = observed.time_ms;
    log::Info("operator", "Autoscaling requests {} partitions instead of {}. {}", now.wanted,
              observed.partitions, now.note);
  } else if (topic.scaling.partitions > observed.partitions && IsSafeToGrow(limits, observed) &&
             observed.time_ms - topic.requested_ms < kGrowthRequestTtlMs) {
    // The partitions have not been added yet, so keep the decision that requested them.
    topic.scaling.decision = before;
    return false;
  } else {
    topic.scaling.partitions = 0;
  }
  return now.grow || now.reason != before.reason || now.wanted != before.wanted ||
         (now.reason == autoscaling::partition_reason::kCountInUse && now.note != before.note);
}

ScalerReports PartitionScaler::Reports() const {
  ScalerReports reports;
  for (const auto& [key, cluster] : clusters_) {
    for (const auto& [name, topic] : cluster.topics) {
      if (!topic.report.reason.empty()) reports[{key, name}] = topic.report;
    }
  }
  return reports;
}

std::optional<TopicScaling> PartitionScaler::Of(const std::string& key, const std::string& topic) const {
  const auto cluster = clusters_.find(key);
  if (cluster == clusters_.end()) return std::nullopt;
  const auto found = cluster->second.topics.find(topic);
  if (found == cluster->second.topics.end() || found->second.scaling.decision.reason.empty()) {
    return std::nullopt;
  }
  return found->second.scaling;
}

}  // namespace dohle::reconcile::autoscaling
