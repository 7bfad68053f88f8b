#include "operator/reconcile/topic/topic_reconciler.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "lib/kafka/client/kafka_status.h"
#include "operator/reconcile/kafka/kafka_admin_control.h"
#include "operator/reconcile/look_interval.h"
#include "operator/reconcile/topic/topic_throttle.h"

namespace dohle::reconcile {
namespace {

// The maximum number of Topics that one pass changes. It bounds the memory use, and it lets statuses appear
// while a large backlog is being processed.
constexpr size_t kMostOfTurn = 2000;
// With more candidates than this, all topics are listed instead of being described by name.
constexpr size_t kMostNamed = 200;
// If a write does not appear in the cache within this time, another client must have overwritten it.
const absl::Duration kUnseenFor = absl::Minutes(1);
// The time for which a stale cache may still contain a deleted Topic.
const absl::Duration kRememberGone = absl::Minutes(10);
// The time that brokers may need to learn of a change from the controller.
const absl::Duration kHeardOf = absl::Milliseconds(500);
const absl::Duration kSurelyGone = absl::Seconds(5);
const absl::Duration kWhileUnreachable = absl::Seconds(1);
const absl::Duration kWhileThrottled = absl::Seconds(1);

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
  Turn turn;
  turn.inputs = std::move(inputs);
  Begin(turn);
  if (turn.candidates.empty() && !throttled_) co_return End(turn);
  turn.world.cluster = turn.inputs.cluster;
  if (turn.inputs.cluster.state == KafkaCluster::State::kReady) {
    turn.world.reached = co_await Look(&turn);
    if (closed_) co_return absl::InfiniteDuration();
    if (turn.world.reached.ok()) {
      unreachable_since_.reset();
    } else {
      // Without Topics, stop polling an unreachable cluster just to remove its throttle.
      throttled_ = throttled_ && !turn.inputs.topics.empty();
      if (!unreachable_since_) unreachable_since_ = Now();
      turn.world.unreachable_for_ms = absl::ToInt64Milliseconds(Now() - *unreachable_since_);
    }
  }
  turn.world.now_ms = executor_.clock().WallTimeMs();
  Decide(turn);
  co_await AddFinalizers(&turn);
  co_await Act(&turn);
  for (const Item& item : turn.items) Tell(item);
  co_await WriteAll(&turn);
  for (Item& item : turn.items) Settle(item);
  co_return End(turn);
}

// Selects the candidates of this pass: the Topics with pending work, or all Topics if a resync is due.
void TopicReconciler::Begin(Turn& turn) {
  ++turn_;
  Expire(doomed_, Now());
  Expire(removed_, Now());
  TopicInputs& inputs = turn.inputs;
  DropDoomed(inputs.topics);
  const auto decisive = [](const KafkaCluster& c) {
    return std::tie(c.state, c.bootstrap, c.brokers, c.ready_brokers, c.default_replicas);
  };
  const bool other_cluster = decisive(inputs.cluster) != decisive(cluster_);
  cluster_ = inputs.cluster;
  UseCluster(inputs.cluster);
  turn.resync_interval = LookInterval(options_.resync_interval, inputs.of_all);
  turn.slice = static_cast<size_t>(static_cast<double>(options_.slice) *
                                   absl::FDivDuration(turn.resync_interval, options_.resync_interval));
  turn.whole = other_cluster || Now() >= next_resync_ || unreachable_since_.has_value();
  // The first Topic to claim an unmanaged topic gets it, so older Topics go first.
  std::stable_sort(inputs.topics.begin(), inputs.topics.end(), [](const TopicRef& a, const TopicRef& b) {
    return a->meta.creation_time_ms < b->meta.creation_time_ms;
  });
  const size_t n = inputs.topics.size();
  for (size_t i = 0; i < n; ++i) {
    const TopicResource& resource = *inputs.topics[i];
    Record& record = RecordOf(resource);
    record.seen_in_turn = turn_;
    CatchUp(record, resource);
    if (record.finished) continue;
    if (IsOutdated(record, resource)) {
      record.settled = false;
      record.retry_at = Now() + kWhileUnreachable;
      continue;
    }
    if (record.acted_at && Now() < *record.acted_at + kHeardOf) {
      record.settled = false;
      record.retry_at = *record.acted_at + kHeardOf;
      continue;
    }
    if (record.generation != resource.meta.generation) {
      record.settled = false;
      record.retry_at = {};
    }
    record.generation = resource.meta.generation;
    if (record.settled && resource.spec.autoscaling && inputs.scaling) {
      const api::TopicStatus& status = record.status ? *record.status : resource.status;
      if (HasScalingNews(resource, status, inputs.scaling(resource.KafkaName()))) record.settled = false;
    }
    const bool due = !record.settled && record.retry_at <= Now();
    if (!due && !(turn.whole && record.settled)) continue;
    const size_t place = (i + n - slice_begin_ % std::max<size_t>(n, 1)) % n;
    turn.candidates.push_back({&inputs.topics[i], &record, turn.whole && place < turn.slice, std::nullopt});
  }
  ForgetVanished(turn);
}

void TopicReconciler::DropDoomed(std::vector<TopicRef>& topics) const {
  const auto gone = [this](const TopicRef& topic) { return doomed_.contains(topic->meta.uid); };
  topics.erase(std::remove_if(topics.begin(), topics.end(), gone), topics.end());
}

TopicReconciler::Record& TopicReconciler::RecordOf(const TopicResource& resource) {
  std::unique_ptr<Record>& record = records_[resource.meta.name];
  if (record != nullptr && record->uid == resource.meta.uid) return *record;
  if (record != nullptr) {
    TellRetained(resource.meta.name, *record);
    // Only one object can have this name at a time, so the old one has been deleted.
    doomed_[record->uid] = Now() + kRememberGone;
  }
  record = std::make_unique<Record>();
  record->uid = resource.meta.uid;
  return *record;
}

void TopicReconciler::CatchUp(Record& record, const TopicResource& resource) const {
  const bool overdue = Now() - record.written_at > kUnseenFor;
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
  if (resource.meta.deleting() && !std::exchange(record.doomed, true)) {
    record.settled = false;
    record.retry_at = {};
  }
  record.retained = IsRetained(record, resource);
  if (!record.status && !resource.status.topic_id.empty()) record.named_at = Now();
}

bool TopicReconciler::IsRetained(const Record& record, const TopicResource& resource) {
  const api::TopicStatus& status = record.status ? *record.status : resource.status;
  return EffectiveDeletionPolicy(resource.spec, status) == api::DeletionPolicy::kRetain &&
         !status.topic_id.empty();
}

// An informer can go back in time when it lists again from another API server.
bool TopicReconciler::IsOutdated(const Record& record, const TopicResource& resource) const {
  if (resource.meta.generation < record.generation) return true;
  if (record.doomed && !resource.meta.deleting()) return true;
  return !record.status && resource.status.topic_id.empty() && record.named_at &&
         Now() - *record.named_at < kUnseenFor;
}

// A Topic that is missing may only be missing from a stale cache, so its record is kept for a while.
void TopicReconciler::ForgetVanished(const Turn& turn) {
  for (auto it = records_.begin(); it != records_.end();) {
    Record& record = *it->second;
    if (record.seen_in_turn == turn_) {
      record.vanished_at.reset();
    } else if (!record.vanished_at) {
      record.vanished_at = Now();
    }
    const absl::Duration gone = record.vanished_at ? Now() - *record.vanished_at : absl::ZeroDuration();
    if (gone >= kSurelyGone && turn.inputs.cluster.state == KafkaCluster::State::kReady) {
      TellRetained(it->first, record);
    }
    if (gone < kRememberGone) {
      ++it;
    } else {
      records_.erase(it++);
    }
  }
}

void TopicReconciler::TellRetained(const k8s::ObjectName& name, Record& record) {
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
  throttled_ = cluster.foreign;
  StatusOr<std::vector<env::Endpoint>> servers = kafka::client::ParseBootstrapServers(bootstrap_);
  if (!servers.ok()) return;
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = options_.client_id;
  options.connection.request_timeout = options_.request_timeout;
  kafka_ = std::make_shared<KafkaClient>(env_.transport, executor_, std::move(*servers), std::move(options));
}

env::Task<Status> TopicReconciler::Look(Turn* turn) {
  if (kafka_ == nullptr) {
    co_return MakeStatus(StatusCode::kInvalidArgument, "'{}' is not a list of host:port addresses",
                         bootstrap_);
  }
  auto cluster = co_await kafka_->cluster_admin.DescribeCluster();
  if (!cluster.ok()) co_return cluster.status();
  turn->sight.cluster = *std::move(cluster);
  Status seen;
  if (turn->whole || turn->candidates.size() > kMostNamed) {
    seen = co_await LookAtAll(turn);
  } else {
    seen = co_await LookAtNamed(turn);
  }
  if (!seen.ok()) co_return seen;
  ResolveOwners(*turn);
  seen = co_await LookAtConfigs(turn);
  if (!seen.ok()) co_return seen;
  if (NeedsBrokerConfig(*turn)) co_await brokers_.RefreshConfig(&kafka_->cluster_admin, &turn->sight.cluster);
  brokers_.Describe(turn->sight.cluster, Now(), turn->world);
  co_return co_await LookAtReplication(turn);
}

void TopicReconciler::ResolveOwners(Turn& turn) {
  for (Candidate& candidate : turn.candidates) {
    const TopicResource& resource = **candidate.resource;
    if (!resource.faults.empty() && !resource.meta.deleting()) continue;
    const auto topic = turn.sight.topics.find(resource.KafkaName());
    const std::string topic_id = topic == turn.sight.topics.end() ? "" : ToString(topic->second.id);
    candidate.ownership = owners_.Claim(resource, turn.sight.cluster.cluster_id, topic_id);
  }
}

bool TopicReconciler::NeedsBrokerConfig(const Turn& turn) const {
  return std::any_of(turn.candidates.begin(), turn.candidates.end(), [&](const Candidate& candidate) {
    const TopicResource& resource = **candidate.resource;
    if (cluster_.foreign && !resource.spec.replicas && (turn.whole || !brokers_.has_config())) return true;
    const auto configs = turn.sight.configs.find(resource.KafkaName());
    return configs != turn.sight.configs.end() && OmitsRetention(resource.spec.config, configs->second);
  });
}

env::Task<Status> TopicReconciler::LookAtReplication(Turn* turn) {
  const auto needs = [&](const Candidate& candidate) {
    const TopicResource& resource = **candidate.resource;
    const auto topic = turn->sight.topics.find(resource.KafkaName());
    const api::TopicStatus& status = candidate.record->status ? *candidate.record->status : resource.status;
    return candidate.owns_topic() && topic != turn->sight.topics.end() &&
           NeedsReplication(resource, status, topic->second, turn->world);
  };
  const bool needed = std::any_of(turn->candidates.begin(), turn->candidates.end(), needs);
  std::optional<std::map<std::string, std::string>> defaults;
  if (cluster_.foreign && (needed || throttled_)) {
    auto told = co_await kafka_->cluster_admin.DescribeBrokerDefaults();
    const bool hidden = absl::IsPermissionDenied(told.status()) || absl::IsUnimplemented(told.status());
    if (!told.ok() && !hidden) co_return told.status();
    if (told.ok()) defaults = *std::move(told);
    throttled_ = defaults && IsTopicThrottle(*defaults);
  }
  if (!needed && !throttled_) co_return OkStatus();
  const auto reassignments = co_await kafka_->cluster_admin.ListReassignments();
  if (!reassignments.ok()) co_return reassignments.status();
  const auto topics = co_await kafka_->admin.ListTopics();
  if (!topics.ok()) co_return topics.status();
  const kafka::client::LogDirs dirs = co_await kafka_->admin.DescribeLogDirs();
  turn->sight.topology = TopologyOf(turn->sight.cluster, *topics, *reassignments, {}, dirs);
  turn->sight.replication = SeeReplication(turn->sight.topology, dirs);
  if (cluster_.foreign) co_await AddThrottledTopics(kafka_->cluster_admin, &turn->sight.topology);
  turn->sight.topology.broker_defaults = std::move(defaults);
  co_return OkStatus();
}

env::Task<Status> TopicReconciler::LookAtAll(Turn* turn) {
  StatusOr<std::vector<kafka::client::TopicDescription>> listed = co_await kafka_->admin.ListTopics();
  if (!listed.ok()) co_return listed.status();
  turn->listed = true;
  StringMap<ObservedTopic>& topics = turn->sight.topics;
  topics.reserve(listed->size());
  for (kafka::client::TopicDescription& topic : *listed) {
    // A broker that has not learned of a deletion yet still lists the topic.
    if (removed_.contains(topic.id)) continue;
    const ObservedTopic observed = Observe(topic);
    topics.emplace(std::move(topic.name), observed);
  }
  co_return OkStatus();
}

env::Task<Status> TopicReconciler::LookAtNamed(Turn* turn) {
  std::vector<std::string> names;
  for (const Candidate& candidate : turn->candidates) names.push_back((*candidate.resource)->KafkaName());
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  const auto described = co_await kafka_->admin.DescribeTopics(names);
  for (size_t i = 0; i < names.size(); ++i) {
    const auto& topic = described[i];
    if (topic.ok()) {
      if (!removed_.contains(topic->id)) turn->sight.topics.emplace(names[i], Observe(*topic));
    } else if (!kafka::client::KafkaError(topic.status())) {
      co_return topic.status();
    } else if (!absl::IsNotFound(topic.status()) && !absl::IsInvalidArgument(topic.status())) {
      turn->sight.unknown.insert(names[i]);
    }
  }
  co_return OkStatus();
}

env::Task<Status> TopicReconciler::LookAtConfigs(Turn* turn) {
  std::vector<std::string> needed, others;
  for (const Candidate& candidate : turn->candidates) {
    const TopicResource& resource = **candidate.resource;
    const auto topic = turn->sight.topics.find(resource.KafkaName());
    if (topic == turn->sight.topics.end() || !candidate.owns_topic()) continue;
    const api::TopicStatus& status = candidate.record->status ? *candidate.record->status : resource.status;
    if (NeedsConfigs(resource, status, &topic->second)) {
      if (needed.size() < kMostOfTurn) needed.push_back(resource.KafkaName());
    } else if (candidate.in_slice) {
      others.push_back(resource.KafkaName());
    }
  }
  needed.insert(needed.end(), others.begin(), others.end());
  auto described = co_await kafka_->admin.DescribeTopicConfigs(needed);
  for (size_t i = 0; i < needed.size(); ++i) {
    if (described[i].ok()) {
      turn->sight.configs.emplace(std::move(needed[i]), std::move(*described[i]));
    } else if (!kafka::client::KafkaError(described[i].status())) {
      co_return described[i].status();
    }
  }
  co_return OkStatus();
}

bool TopicReconciler::FillInput(const Turn& turn, const Candidate& candidate, TopicInput& input) const {
  const TopicResource& resource = **candidate.resource;
  const Record& record = *candidate.record;
  const std::string& name = resource.KafkaName();
  input.resource = &resource;
  input.status = record.status ? &*record.status : &resource.status;
  input.finalizer = record.finalizer.value_or(resource.meta.HasFinalizer(kTopicFinalizer));
  input.deletion_seen_ms = record.deletion_seen_ms;
  input.creation_unclear = record.creation_unclear;
  if (turn.world.cluster.state != KafkaCluster::State::kReady || !turn.world.reached.ok()) return true;
  if (!resource.faults.empty() && !resource.meta.deleting()) return true;
  if (turn.sight.unknown.contains(name) || !candidate.ownership) return false;
  input.ownership = *candidate.ownership;
  if (const auto topic = turn.sight.topics.find(name); topic != turn.sight.topics.end()) {
    input.topic = &topic->second;
  }
  if (const auto configs = turn.sight.configs.find(name); configs != turn.sight.configs.end()) {
    input.configs = &configs->second;
  }
  if (const auto sight = turn.sight.replication.find(name); sight != turn.sight.replication.end()) {
    input.replication = &sight->second;
  }
  if (resource.spec.autoscaling && turn.inputs.scaling) input.scaling = turn.inputs.scaling(name);
  if (candidate.in_slice && turn.inputs.measures) input.measures = turn.inputs.measures(name);
  return input.configs != nullptr || !candidate.owns_topic() ||
         !NeedsConfigs(resource, *input.status, input.topic);
}

void TopicReconciler::Decide(Turn& turn) {
  for (const Candidate& candidate : turn.candidates) {
    if (turn.items.size() == kMostOfTurn) {
      turn.more = true;
      break;
    }
    Item item;
    if (!FillInput(turn, candidate, item.input)) {
      candidate.record->settled = false;
      candidate.record->retry_at = Now() + kWhileUnreachable;
      continue;
    }
    item.decision = DecideTopic(item.input, turn.world);
    if (item.decision.release_claim) owners_.Release(**candidate.resource);
    item.resource = *candidate.resource;
    item.record = candidate.record;
    const bool idle = !item.decision.acts() && !item.decision.again && item.decision.events.empty() &&
                      item.decision.finalizer == TopicDecision::Finalizer::kKeep && !item.record->unwritten &&
                      SameStatus(item.decision.status, *item.input.status);
    if (idle) {
      Settle(item);
    } else {
      turn.items.push_back(std::move(item));
    }
  }
}

void TopicReconciler::Settle(Item& item) {
  Record& record = *item.record;
  if (item.decision.acts()) record.acted_at = Now();
  const bool unanswered = unreachable_since_.has_value() && cluster_.state == KafkaCluster::State::kReady;
  if (!item.failure.ok()) {
    record.settled = false;
    constexpr int kMostDoublings = 8;
    const absl::Duration pause =
        absl::IsAborted(item.failure)
            ? absl::Milliseconds(200)
            : absl::Milliseconds(200) * (1 << std::min(record.failures, kMostDoublings));
    if (!absl::IsAborted(item.failure)) ++record.failures;
    record.retry_at = Now() + std::min(pause, absl::Duration(absl::Seconds(30)));
    return;
  }
  record.failures = 0;
  record.retry_at = {};
  record.creation_unclear = record.creation_unclear && !item.decision.create && item.input.topic == nullptr;
  record.retained = IsRetained(record, *item.input.resource);
  record.settled = !item.decision.again && !unanswered;
  if (unanswered) record.retry_at = Now() + kWhileUnreachable;
  if (item.decision.again) record.retry_at = Now() + *item.decision.again;
}

absl::Duration TopicReconciler::End(Turn& turn) {
  if (closed_) return absl::InfiniteDuration();
  if (turn.more) return absl::ZeroDuration();
  if (turn.whole) {
    next_resync_ = Now() + turn.resync_interval;
    slice_begin_ += turn.slice;
    if (turn.listed) topics_ = std::move(turn.sight.topics);
  }
  env::MonotonicTime next = next_resync_;
  if (throttled_) next = std::min(next, Now() + kWhileThrottled);
  for (const auto& [name, record] : records_) {
    if (!record->settled && !record->finished && !record->vanished_at)
      next = std::min(next, record->retry_at);
  }
  return std::max(next - Now(), absl::Duration(absl::ZeroDuration()));
}

}  // namespace dohle::reconcile
