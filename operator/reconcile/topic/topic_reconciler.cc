#include "operator/reconcile/topic/topic_reconciler.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/kafka/client/kafka_status.h"
#include "operator/reconcile/kafka/kafka_admin_control.h"
#include "operator/reconcile/resync_interval.h"
#include "operator/reconcile/topic/topic_throttle.h"

namespace dohle::reconcile {
namespace {

// The maximum number of Topics that one pass changes. It bounds the memory use, and it lets statuses appear
// while a large backlog is being processed.
constexpr size_t kMaxTopicsPerPass = 2000;
// With more candidates than this, all topics are listed instead of being described by name.
constexpr size_t kMaxDescribedByName = 200;
// If a write does not appear in the cache within this time, another client must have overwritten it.
const absl::Duration kWriteVisibilityTimeout = absl::Minutes(1);
// The time for which a stale cache may still contain a deleted Topic.
const absl::Duration kDeletedResourceTtl = absl::Minutes(10);
// The time that brokers may need to learn of a change from the controller.
const absl::Duration kMetadataPropagationDelay = absl::Milliseconds(500);
const absl::Duration kVanishedGracePeriod = absl::Seconds(5);
const absl::Duration kUnreachableRetryInterval = absl::Seconds(1);
const absl::Duration kThrottlePollInterval = absl::Seconds(1);

ObservedTopic Observe(const kafka::client::TopicDescription& topic) {
  ObservedTopic observed;
  observed.id = topic.id;
  observed.partitions = static_cast<int32_t>(topic.partitions.size());
  if (!topic.partitions.empty()) {
    observed.replicas = static_cast<int32_t>(topic.partitions.front().replicas.size());
  }
  for (const auto& partition : topic.partitions)
    observed.uneven = observed.uneven || static_cast<int32_t>(partition.replicas.size()) != observed.replicas;
  observed.internal = topic.internal;
  return observed;
}

template <typename Map>
void Expire(Map& map, env::MonotonicTime now) {
  for (auto it = map.begin(); it != map.end();) {
    if (it->second <= now) {
      map.erase(it++);
    } else {
      ++it;
    }
  }
}

}  // namespace

TopicReconciler::TopicReconciler(env::Env& env, env::Executor& executor, k8s::Client& api, EventSink& events,
                                 TopicOwners& owners, TopicReconcilerOptions options)
    : env_(env),
      executor_(executor),
      api_(api),
      events_(events),
      owners_(owners),
      options_(std::move(options)),
      copies_(executor.clock()) {}

TopicReconciler::~TopicReconciler() = default;

void TopicReconciler::Close() {
  closed_ = true;
  if (kafka_ != nullptr) kafka_->client.Close();
}

env::Task<absl::Duration> TopicReconciler::RunOnce(TopicInputs inputs) {
  Pass pass;
  pass.inputs = std::move(inputs);
  BeginPass(pass);
  if (pass.candidates.empty() && !throttled_) co_return EndPass(pass);
  pass.observed.cluster = pass.inputs.cluster;
  if (pass.inputs.cluster.state == KafkaCluster::State::kReady) {
    pass.observed.observe_status = co_await ObserveCluster(&pass);
    if (closed_) co_return absl::InfiniteDuration();
    if (pass.observed.observe_status.ok()) {
      unreachable_since_.reset();
    } else {
      // Without Topics, stop polling an unreachable cluster just to remove its throttle.
      throttled_ = throttled_ && !pass.inputs.topics.empty();
      if (!unreachable_since_) unreachable_since_ = Now();
      pass.observed.unreachable_for_ms = absl::ToInt64Milliseconds(Now() - *unreachable_since_);
    }
  }
  pass.observed.now_ms = executor_.clock().WallTimeMs();
  Decide(pass);
  co_await AddFinalizers(&pass);
  co_await ExecuteActions(&pass);
  for (const Item& item : pass.items) EmitEvents(item);
  co_await WriteAll(&pass);
  for (Item& item : pass.items) RecordOutcome(item);
  co_return EndPass(pass);
}

// Selects the candidates of this pass: the Topics with pending work, or all Topics if a resync is due.
void TopicReconciler::BeginPass(Pass& pass) {
  ++pass_number_;
  Expire(deleted_uids_, Now());
  Expire(removed_, Now());
  TopicInputs& inputs = pass.inputs;
  DropDeleted(inputs.topics);
  const auto relevant_fields = [](const KafkaCluster& c) {
    return std::tie(c.state, c.bootstrap, c.brokers, c.ready_brokers, c.default_replicas);
  };
  const bool other_cluster = relevant_fields(inputs.cluster) != relevant_fields(cluster_);
  cluster_ = inputs.cluster;
  UseCluster(inputs.cluster);
  pass.resync_interval = ResyncInterval(options_.resync_interval, inputs.total_topics);
  pass.slice = static_cast<size_t>(static_cast<double>(options_.slice) *
                                   absl::FDivDuration(pass.resync_interval, options_.resync_interval));
  pass.full_resync = other_cluster || Now() >= next_resync_ || unreachable_since_.has_value();
  // The first Topic to claim an unmanaged topic gets it, so older Topics go first.
  std::stable_sort(inputs.topics.begin(), inputs.topics.end(), [](const TopicRef& a, const TopicRef& b) {
    return a->meta.creation_time_ms < b->meta.creation_time_ms;
  });
  const size_t n = inputs.topics.size();
  for (size_t i = 0; i < n; ++i) {
    const TopicResource& resource = *inputs.topics[i];
    Record& record = RecordOf(resource);
    record.seen_in_pass = pass_number_;
    CatchUp(record, resource);
    if (record.finished) continue;
    if (IsOutdated(record, resource)) {
      record.settled = false;
      record.retry_at = Now() + kUnreachableRetryInterval;
      continue;
    }
    if (record.acted_at && Now() < *record.acted_at + kMetadataPropagationDelay) {
      record.settled = false;
      record.retry_at = *record.acted_at + kMetadataPropagationDelay;
      continue;
    }
    if (record.generation != resource.meta.generation) {
      record.settled = false;
      record.retry_at = {};
    }
    record.generation = resource.meta.generation;
    if (record.settled && resource.spec.autoscaling && inputs.scaling) {
      const api::TopicStatus& status = record.status ? *record.status : resource.status;
      if (HasPendingScalingDecision(resource, status, inputs.scaling(resource.KafkaName())))
        record.settled = false;
    }
    const bool due = !record.settled && record.retry_at <= Now();
    if (!due && !(pass.full_resync && record.settled)) continue;
    const size_t position = (i + n - slice_begin_ % std::max<size_t>(n, 1)) % n;
    pass.candidates.push_back(
        {&inputs.topics[i], &record, pass.full_resync && position < pass.slice, std::nullopt});
  }
  ForgetVanished(pass);
}

void TopicReconciler::DropDeleted(std::vector<TopicRef>& topics) const {
  const auto gone = [this](const TopicRef& topic) { return deleted_uids_.contains(topic->meta.uid); };
  topics.erase(std::remove_if(topics.begin(), topics.end(), gone), topics.end());
}

TopicReconciler::Record& TopicReconciler::RecordOf(const TopicResource& resource) {
  std::unique_ptr<Record>& record = records_[resource.meta.name];
  if (record != nullptr && record->uid == resource.meta.uid) return *record;
  if (record != nullptr) {
    ReportRetained(resource.meta.name, *record);
    // Only one object can have this name at a time, so the old one has been deleted.
    deleted_uids_[record->uid] = Now() + kDeletedResourceTtl;
  }
  record = std::make_unique<Record>();
  record->uid = resource.meta.uid;
  return *record;
}

void TopicReconciler::CatchUp(Record& record, const TopicResource& resource) const {
  const bool overdue = Now() - record.written_at > kWriteVisibilityTimeout;
  if (record.status && (SameStatus(resource.status, *record.status) || (overdue && !record.unwritten))) {
    record.status.reset();
    record.unwritten = false;
  }
  if (record.finalizer && (resource.meta.HasFinalizer(kTopicFinalizer) == *record.finalizer || overdue)) {
    record.finalizer.reset();
    record.finished = false;
  }
  if (resource.meta.deleting() && record.deletion_seen_ms == 0)
    record.deletion_seen_ms = executor_.clock().WallTimeMs();
  if (resource.meta.deleting() && !std::exchange(record.deleted, true)) {
    record.settled = false;
    record.retry_at = {};
  }
  record.retained = IsRetained(record, resource);
  if (!record.status && !resource.status.topic_id.empty()) record.topic_id_seen_at = Now();
}

bool TopicReconciler::IsRetained(const Record& record, const TopicResource& resource) {
  const api::TopicStatus& status = record.status ? *record.status : resource.status;
  return EffectiveDeletionPolicy(resource.spec, status) == api::DeletionPolicy::kRetain &&
         !status.topic_id.empty();
}

// An informer can go back in time when it lists again from another API server.
bool TopicReconciler::IsOutdated(const Record& record, const TopicResource& resource) const {
  if (resource.meta.generation < record.generation) return true;
  if (record.deleted && !resource.meta.deleting()) return true;
  return !record.status && resource.status.topic_id.empty() && record.topic_id_seen_at &&
         Now() - *record.topic_id_seen_at < kWriteVisibilityTimeout;
}

// A Topic that is missing may only be missing from a stale cache, so its record is kept for a while.
void TopicReconciler::ForgetVanished(const Pass& pass) {
  for (auto it = records_.begin(); it != records_.end();) {
    Record& record = *it->second;
    if (record.seen_in_pass == pass_number_) {
      record.vanished_at.reset();
    } else if (!record.vanished_at) {
      record.vanished_at = Now();
    }
    const absl::Duration gone = record.vanished_at ? Now() - *record.vanished_at : absl::ZeroDuration();
    if (gone >= kVanishedGracePeriod && pass.inputs.cluster.state == KafkaCluster::State::kReady) {
      ReportRetained(it->first, record);
    }
    if (gone < kDeletedResourceTtl) {
      ++it;
    } else {
      records_.erase(it++);
    }
  }
}

void TopicReconciler::ReportRetained(const k8s::ObjectName& name, Record& record) {
  if (!std::exchange(record.retained, false)) return;
  k8s::ObjectMeta meta;
  meta.name = name;
  meta.uid = record.uid;
  events_.Normal(k8s::kTopics, meta, "TopicRetained", "Retain",
                 "The Topic was deleted. Its Kafka topic and the records were retained.");
}

void TopicReconciler::UseCluster(const KafkaCluster& cluster) {
  if (cluster.state != KafkaCluster::State::kReady || cluster.bootstrap == bootstrap_) return;
  bootstrap_ = cluster.bootstrap;
  if (kafka_ != nullptr) kafka_->client.Close();
  kafka_.reset();
  unreachable_since_.reset();
  // A previous operator process may have left a throttle behind.
  throttled_ = cluster.external;
  StatusOr<std::vector<env::Endpoint>> servers = kafka::client::ParseBootstrapServers(bootstrap_);
  if (!servers.ok()) return;
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = options_.client_id;
  options.connection.request_timeout = options_.request_timeout;
  kafka_ = std::make_shared<KafkaClient>(env_.transport, executor_, std::move(*servers), std::move(options));
}

env::Task<Status> TopicReconciler::ObserveCluster(Pass* pass) {
  if (kafka_ == nullptr) {
    co_return MakeStatus(StatusCode::kInvalidArgument, "'{}' is not a list of host:port addresses",
                         bootstrap_);
  }
  auto cluster = co_await kafka_->cluster_admin.DescribeCluster();
  if (!cluster.ok()) co_return cluster.status();
  pass->snapshot.cluster = *std::move(cluster);
  Status result;
  if (pass->full_resync || pass->candidates.size() > kMaxDescribedByName) {
    result = co_await ListAllTopics(pass);
  } else {
    result = co_await DescribeCandidates(pass);
  }
  if (!result.ok()) co_return result;
  ResolveOwners(*pass);
  result = co_await FetchConfigs(pass);
  if (!result.ok()) co_return result;
  if (NeedsBrokerConfig(*pass))
    co_await brokers_.RefreshConfig(&kafka_->cluster_admin, &pass->snapshot.cluster);
  brokers_.Describe(pass->snapshot.cluster, Now(), pass->observed);
  co_return co_await FetchReplication(pass);
}

void TopicReconciler::ResolveOwners(Pass& pass) {
  for (Candidate& candidate : pass.candidates) {
    const TopicResource& resource = **candidate.resource;
    if (!resource.errors.empty() && !resource.meta.deleting()) continue;
    const auto topic = pass.snapshot.topics.find(resource.KafkaName());
    const std::string topic_id = topic == pass.snapshot.topics.end() ? "" : ToString(topic->second.id);
    candidate.ownership = owners_.Claim(resource, pass.snapshot.cluster.cluster_id, topic_id);
  }
}

bool TopicReconciler::NeedsBrokerConfig(const Pass& pass) const {
  return std::any_of(pass.candidates.begin(), pass.candidates.end(), [&](const Candidate& candidate) {
    const TopicResource& resource = **candidate.resource;
    if (cluster_.external && !resource.spec.replicas && (pass.full_resync || !brokers_.has_config()))
      return true;
    const auto configs = pass.snapshot.configs.find(resource.KafkaName());
    return configs != pass.snapshot.configs.end() && OmitsRetention(resource.spec.config, configs->second);
  });
}

env::Task<Status> TopicReconciler::FetchReplication(Pass* pass) {
  const auto needs = [&](const Candidate& candidate) {
    const TopicResource& resource = **candidate.resource;
    const auto topic = pass->snapshot.topics.find(resource.KafkaName());
    const api::TopicStatus& status = candidate.record->status ? *candidate.record->status : resource.status;
    return candidate.owns_topic() && topic != pass->snapshot.topics.end() &&
           NeedsReplication(resource, status, topic->second, pass->observed);
  };
  const bool needed = std::any_of(pass->candidates.begin(), pass->candidates.end(), needs);
  std::optional<std::map<std::string, std::string>> defaults;
  if (cluster_.external && (needed || throttled_)) {
    auto described_defaults = co_await kafka_->cluster_admin.DescribeBrokerDefaults();
    const bool hidden = absl::IsPermissionDenied(described_defaults.status()) ||
                        absl::IsUnimplemented(described_defaults.status());
    if (!described_defaults.ok() && !hidden) co_return described_defaults.status();
    if (described_defaults.ok()) defaults = *std::move(described_defaults);
    throttled_ = defaults && IsTopicThrottle(*defaults);
  }
  if (!needed && !throttled_) co_return OkStatus();
  const auto reassignments = co_await kafka_->cluster_admin.ListReassignments();
  if (!reassignments.ok()) co_return reassignments.status();
  const auto topics = co_await kafka_->admin.ListTopics();
  if (!topics.ok()) co_return topics.status();
  const kafka::client::LogDirs dirs = co_await kafka_->admin.DescribeLogDirs();
  pass->snapshot.topology = TopologyOf(pass->snapshot.cluster, *topics, *reassignments, {}, dirs);
  pass->snapshot.replication = ObserveReplication(pass->snapshot.topology, dirs);
  if (cluster_.external) co_await AddThrottledTopics(kafka_->cluster_admin, &pass->snapshot.topology);
  pass->snapshot.topology.broker_defaults = std::move(defaults);
  co_return OkStatus();
}

env::Task<Status> TopicReconciler::ListAllTopics(Pass* pass) {
  StatusOr<std::vector<kafka::client::TopicDescription>> listed = co_await kafka_->admin.ListTopics();
  if (!listed.ok()) co_return listed.status();
  pass->listed = true;
  StringMap<ObservedTopic>& topics = pass->snapshot.topics;
  topics.reserve(listed->size());
  for (kafka::client::TopicDescription& topic : *listed) {
    // A broker that has not learned of a deletion yet still lists the topic.
    if (removed_.contains(topic.id)) continue;
    const ObservedTopic observed = Observe(topic);
    topics.emplace(std::move(topic.name), observed);
  }
  co_return OkStatus();
}

env::Task<Status> TopicReconciler::DescribeCandidates(Pass* pass) {
  std::vector<std::string> names;
  for (const Candidate& candidate : pass->candidates) names.push_back((*candidate.resource)->KafkaName());
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  const auto described = co_await kafka_->admin.DescribeTopics(names);
  for (size_t i = 0; i < names.size(); ++i) {
    const auto& topic = described[i];
    if (topic.ok()) {
      if (!removed_.contains(topic->id)) pass->snapshot.topics.emplace(names[i], Observe(*topic));
    } else if (!kafka::client::KafkaError(topic.status())) {
      co_return topic.status();
    } else if (!absl::IsNotFound(topic.status()) && !absl::IsInvalidArgument(topic.status())) {
      pass->snapshot.unknown.insert(names[i]);
    }
  }
  co_return OkStatus();
}

env::Task<Status> TopicReconciler::FetchConfigs(Pass* pass) {
  std::vector<std::string> needed, others;
  for (const Candidate& candidate : pass->candidates) {
    const TopicResource& resource = **candidate.resource;
    const auto topic = pass->snapshot.topics.find(resource.KafkaName());
    if (topic == pass->snapshot.topics.end() || !candidate.owns_topic()) continue;
    const api::TopicStatus& status = candidate.record->status ? *candidate.record->status : resource.status;
    if (NeedsConfigs(resource, status, &topic->second)) {
      if (needed.size() < kMaxTopicsPerPass) needed.push_back(resource.KafkaName());
    } else if (candidate.in_slice) {
      others.push_back(resource.KafkaName());
    }
  }
  needed.insert(needed.end(), others.begin(), others.end());
  auto described = co_await kafka_->admin.DescribeTopicConfigs(needed);
  for (size_t i = 0; i < needed.size(); ++i) {
    if (described[i].ok()) {
      pass->snapshot.configs.emplace(std::move(needed[i]), std::move(*described[i]));
    } else if (!kafka::client::KafkaError(described[i].status())) {
      co_return described[i].status();
    }
  }
  co_return OkStatus();
}

bool TopicReconciler::FillInput(const Pass& pass, const Candidate& candidate, TopicInput& input) const {
  const TopicResource& resource = **candidate.resource;
  const Record& record = *candidate.record;
  const std::string& name = resource.KafkaName();
  input.resource = &resource;
  input.status = record.status ? &*record.status : &resource.status;
  input.finalizer = record.finalizer.value_or(resource.meta.HasFinalizer(kTopicFinalizer));
  input.deletion_seen_ms = record.deletion_seen_ms;
  input.creation_unconfirmed = record.creation_unconfirmed;
  if (pass.observed.cluster.state != KafkaCluster::State::kReady || !pass.observed.observe_status.ok())
    return true;
  if (!resource.errors.empty() && !resource.meta.deleting()) return true;
  if (pass.snapshot.unknown.contains(name) || !candidate.ownership) return false;
  input.ownership = *candidate.ownership;
  if (const auto topic = pass.snapshot.topics.find(name); topic != pass.snapshot.topics.end()) {
    input.topic = &topic->second;
  }
  if (const auto configs = pass.snapshot.configs.find(name); configs != pass.snapshot.configs.end()) {
    input.configs = &configs->second;
  }
  if (const auto snapshot = pass.snapshot.replication.find(name);
      snapshot != pass.snapshot.replication.end()) {
    input.replication = &snapshot->second;
  }
  if (resource.spec.autoscaling && pass.inputs.scaling) input.scaling = pass.inputs.scaling(name);
  if (candidate.in_slice && pass.inputs.metrics) input.metrics = pass.inputs.metrics(name);
  return input.configs != nullptr || !candidate.owns_topic() ||
         !NeedsConfigs(resource, *input.status, input.topic);
}

void TopicReconciler::Decide(Pass& pass) {
  for (const Candidate& candidate : pass.candidates) {
    if (pass.items.size() == kMaxTopicsPerPass) {
      pass.more = true;
      break;
    }
    Item item;
    if (!FillInput(pass, candidate, item.input)) {
      candidate.record->settled = false;
      candidate.record->retry_at = Now() + kUnreachableRetryInterval;
      continue;
    }
    item.decision = DecideTopic(item.input, pass.observed);
    if (item.decision.release_claim) owners_.Release(**candidate.resource);
    item.resource = *candidate.resource;
    item.record = candidate.record;
    const bool idle = !item.decision.has_actions() && !item.decision.requeue_after &&
                      item.decision.events.empty() &&
                      item.decision.finalizer == TopicDecision::Finalizer::kKeep && !item.record->unwritten &&
                      SameStatus(item.decision.status, *item.input.status);
    if (idle) {
      RecordOutcome(item);
    } else {
      pass.items.push_back(std::move(item));
    }
  }
}

void TopicReconciler::RecordOutcome(Item& item) {
  Record& record = *item.record;
  if (item.decision.has_actions()) record.acted_at = Now();
  const bool unreachable = unreachable_since_.has_value() && cluster_.state == KafkaCluster::State::kReady;
  if (!item.failure.ok()) {
    record.settled = false;
    constexpr int kMaxBackOffDoublings = 8;
    const absl::Duration pause =
        absl::IsAborted(item.failure)
            ? absl::Milliseconds(200)
            : absl::Milliseconds(200) * (1 << std::min(record.failures, kMaxBackOffDoublings));
    if (!absl::IsAborted(item.failure)) ++record.failures;
    record.retry_at = Now() + std::min(pause, absl::Duration(absl::Seconds(30)));
    return;
  }
  record.failures = 0;
  record.retry_at = {};
  record.creation_unconfirmed =
      record.creation_unconfirmed && !item.decision.create && item.input.topic == nullptr;
  record.retained = IsRetained(record, *item.input.resource);
  record.settled = !item.decision.requeue_after && !unreachable;
  if (unreachable) record.retry_at = Now() + kUnreachableRetryInterval;
  if (item.decision.requeue_after) record.retry_at = Now() + *item.decision.requeue_after;
}

absl::Duration TopicReconciler::EndPass(Pass& pass) {
  if (closed_) return absl::InfiniteDuration();
  if (pass.more) return absl::ZeroDuration();
  if (pass.full_resync) {
    next_resync_ = Now() + pass.resync_interval;
    slice_begin_ += pass.slice;
    if (pass.listed) topics_ = std::move(pass.snapshot.topics);
  }
  env::MonotonicTime next = next_resync_;
  if (throttled_) next = std::min(next, Now() + kThrottlePollInterval);
  for (const auto& [name, record] : records_) {
    if (!record->settled && !record->finished && !record->vanished_at)
      next = std::min(next, record->retry_at);
  }
  return std::max(next - Now(), absl::Duration(absl::ZeroDuration()));
}

}  // namespace dohle::reconcile
