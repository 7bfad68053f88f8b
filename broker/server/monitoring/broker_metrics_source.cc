#include "broker/server/monitoring/broker_metrics_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>

#include "broker/controller/controller.h"
#include "broker/controller/metadata_limits.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/state/consumer_group.h"
#include "broker/coordinator/state/subscribed_topics.h"
#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/metadata/metadata_log.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/replica_set.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/fetch/fetch_session_cache.h"
#include "broker/server/network/kafka_server.h"
#include "broker/storage/registry/disk_reserve.h"
#include "lib/base/java_text.h"
#include "lib/env/env.h"
#include "lib/kafka/client/member_topics.h"

namespace dohle::server {
namespace {

constexpr double kUnknown = std::numeric_limits<double>::quiet_NaN();
constexpr int64_t kLateTransactionMarginMs = 5 * 60'000;  // This is the value in Apache Kafka (KIP-664).
constexpr int32_t kRunning = 3;                           // BrokerState.RUNNING in Apache Kafka.

void CountGroup(const coordinator::GroupView& view, GroupCounts* counts) {
  using coordinator::GroupState;
  ++counts->groups;
  counts->stable += view.group.Is(GroupState::kStable);
  counts->empty += view.group.Is(GroupState::kEmpty);
  counts->dead += view.group.Is(GroupState::kDead);
  counts->preparing_rebalance += view.group.Is(GroupState::kPreparingRebalance);
  counts->completing_rebalance += view.group.Is(GroupState::kCompletingRebalance);
  counts->classic += view.group.type == coordinator::GroupType::kClassic;
  counts->consumer += view.group.type == coordinator::GroupType::kConsumer;
  counts->offsets += static_cast<int64_t>(view.offsets.size());
  if (view.group.consumer() == nullptr) return;
  counts->consumer_empty += view.group.Is(GroupState::kEmpty);
  counts->consumer_assigning += view.group.Is(GroupState::kAssigning);
  counts->consumer_reconciling += view.group.Is(GroupState::kReconciling);
  counts->consumer_stable += view.group.Is(GroupState::kStable);
}

// Adds the subscribed topics and the members of a group of the consumer protocol (KIP-848).
void AddConsumerMembers(const coordinator::ConsumerGroup& source, const metadata::MetadataImage& image,
                        kafka::lag::ConsumerGroup* group) {
  for (const auto& [topic, subscribers] : source.subscribed_topics()) {
    if (image.topics.Find(topic) != nullptr) group->topics.try_emplace(topic);
  }
  if (source.assignment_timestamp_ms() > 0) group->assigned_ms = source.assignment_timestamp_ms();
  for (const coordinator::ConsumerMember* member : source.SortedMembers()) {
    group->idle_members += member->current.assigned.empty() && member->target.empty();
    group->clients.push_back(kafka::OffsetLookups::HashClientId(member->metadata.client_id));
  }
}

kafka::lag::ConsumerGroup ToConsumerGroup(const coordinator::GroupView& view,
                                          const metadata::MetadataImage& image) {
  kafka::lag::ConsumerGroup group;
  group.id = view.group.id();
  group.members = static_cast<int32_t>(view.group.member_count());
  for (const coordinator::GroupView::Offset& offset : view.offsets) {
    if (offset.committed->offset < 0) continue;  // A negative offset means that none is committed.
    auto topic = group.topics.find(offset.topic);
    if (topic == group.topics.end()) topic = group.topics.try_emplace(std::string(offset.topic)).first;
    topic->second[offset.partition] = offset.committed->offset;
  }
  if (view.group.consumer() != nullptr) {
    AddConsumerMembers(*view.group.consumer(), image, &group);
    return group;
  }
  if (!view.group.UsesConsumerProtocol()) return group;
  if (view.group.state_timestamp_ms() > 0) group.assigned_ms = view.group.state_timestamp_ms();
  // Members can name any number of topics, but only those that exist have a lag.
  coordinator::SubscriptionParser parser(
      [&image](std::string_view topic) { return image.topics.Find(topic) != nullptr; });
  for (const coordinator::Member& member : view.group.members()) {
    // A member subscribes to the same topics in each of its protocols.
    if (!member.protocols.empty()) parser.AddSubscription(member.protocols.front().metadata);
    parser.AddAssignment(member.assignment);
    if (view.group.Is(coordinator::GroupState::kStable))
      group.clients.push_back(kafka::OffsetLookups::HashClientId(member.client_id));
    group.idle_members += view.group.Is(coordinator::GroupState::kStable) &&
                          kafka::client::IsEmptyAssignment(member.assignment);
  }
  for (const std::string_view topic : parser.TakeTopics()) group.topics.try_emplace(std::string(topic));
  return group;
}

TransactionsSample ToTransactionsSample(const coordinator::TransactionStats& stats, int64_t now_ms) {
  const auto count = [](uint64_t n) { return static_cast<int64_t>(n); };
  const double age_ms =
      static_cast<double>(now_ms) - static_cast<double>(stats.oldest_start_ms.value_or(now_ms));
  return {.commits = count(stats.commits),
          .aborts = count(stats.aborts),
          .timeouts = count(stats.timeouts),
          .transactional_ids = count(stats.transactional_ids),
          .open = count(stats.open_transactions),
          .completing = count(stats.completing_transactions),
          .oldest_age_seconds = std::max(age_ms, 0.0) / 1000,
          .memory_bytes = count(stats.memory_bytes),
          .memory_limit_bytes = count(stats.memory_limit_bytes),
          .memory_refusals = count(stats.memory_refusals),
          .unreadable_records = count(stats.unreadable_records)};
}

ControllerSample CountCluster(const metadata::MetadataImage& image) {
  ControllerSample sample;
  for (const auto& [id, broker] : image.cluster.brokers) {
    sample.fenced_brokers += broker.fenced;
    sample.active_brokers += !broker.fenced;
    sample.controlled_shutdown_brokers += broker.in_controlled_shutdown;
  }
  for (const auto& [id, topic] : image.topics.by_id) {
    ++sample.topics;
    for (const auto& [index, partition] : topic.partitions) {
      ++sample.partitions;
      sample.offline_partitions += partition.leader == kNoNode;
      sample.preferred_replica_imbalance += partition.leader != partition.preferred_leader();
    }
  }
  for (const controller::MetadataAmount& amount : controller::MeasureMetadata(image))
    sample.metadata.push_back({std::string(amount.kind), amount.used, amount.limit});
  sample.last_applied_offset = image.provenance.last_contained_offset.value();
  sample.last_applied_timestamp_ms = image.provenance.last_contained_log_time_ms;
  return sample;
}

// The series for each partition are rounded up, because Prometheus compresses changing fractions poorly.
void CopyRetention(const storage::RetentionHeadroom& headroom, int64_t now_ms, PartitionSample* sample) {
  sample->retention_seconds = headroom.limit_seconds;
  if (headroom.limit_records) sample->retention_records = std::ceil(*headroom.limit_records);
  if (headroom.records) sample->headroom_records = std::ceil(*headroom.records);
  if (headroom.expiry_time_seconds) {
    const double seconds = *headroom.expiry_time_seconds - static_cast<double>(now_ms) / 1000;
    sample->headroom_seconds = std::ceil(std::max(seconds, 0.0));
  }
}

// Blocks. A directory whose space cannot be determined is left out.
std::vector<DiskSample> MeasureDisks(env::FileSystem& file_system, const replica::LogsHealth& logs,
                                     const std::string& metadata_directory) {
  std::vector<std::string> paths = logs.directories;
  if (std::ranges::count(paths, metadata_directory) == 0) paths.push_back(metadata_directory);
  std::vector<DiskSample> disks;
  for (const std::string& path : paths) {
    if (std::ranges::count(logs.offline_directories, path) > 0) continue;
    const StatusOr<env::SpaceInfo> space = file_system.Space(path);
    if (!space.ok()) continue;
    const auto free = static_cast<int64_t>(space->free_bytes);
    const int64_t reserve = std::min(free, storage::ReserveBytes(space->total_bytes));
    disks.push_back({path, static_cast<int64_t>(space->total_bytes), free - reserve, reserve});
  }
  return disks;
}

}  // namespace

BrokerMetricsSource::BrokerMetricsSource(env::Env& env, Components components)
    : env_(env),
      components_(std::move(components)),
      config_(components_.live_config.startup_config().config),
      lag_monitor_(env, config_, components_.metadata_log.cache(), components_.partitions) {
  idle_since_ = rate_since_ = env_.clock.Now();
}

env::Task<void> BrokerMetricsSource::BeginScrape() {
  image_ = components_.metadata_log.cache().Current();
  idle_ratio_ = TakeIdleRatio();
  auto list = [this] { return components_.partitions.All(); };
  partitions_ =
      co_await env::RunBlocking<std::vector<std::shared_ptr<replica::Partition>>>(env_.blocking_pool, list);
}

double BrokerMetricsSource::TakeIdleRatio() {
  absl::Duration busy;
  for (const env::Executor* executor : env_.executors) busy += executor->BusyTime();
  const env::MonotonicTime now = env_.clock.Now();
  const absl::Duration all = (now - idle_since_) * static_cast<int64_t>(env_.executors.size());
  const double ratio = all <= absl::ZeroDuration() ? 1 : 1 - absl::FDivDuration(busy - busy_before_, all);
  idle_since_ = now;
  busy_before_ = busy;
  return std::clamp(ratio, 0.0, 1.0);
}

env::Task<std::vector<PartitionSample>> BrokerMetricsSource::CollectPartitions(size_t from, size_t max) {
  if (from == 0) co_await BeginScrape();
  std::vector<PartitionSample> rows;
  const metadata::TopicImage* topic = nullptr;
  std::shared_ptr<const std::string> name;
  int32_t min_insync_replicas = 1;
  for (size_t i = from; i < std::min(from + max, partitions_.size()); ++i) {
    const replica::PartitionSummary summary = co_await partitions_[i]->Summarize();
    if (name == nullptr || *name != summary.partition.topic) {
      name = std::make_shared<const std::string>(summary.partition.topic);
      topic = image_->topics.Find(summary.topic_id);
      min_insync_replicas = MinInsyncReplicas(*name);
    }
    PartitionSample sample;
    sample.topic = name;
    sample.partition = summary.partition.partition;
    sample.size_bytes = static_cast<int64_t>(summary.size_bytes);
    sample.log_start_offset = summary.log_start_offset.value();
    sample.log_end_offset = summary.log_end_offset.value();
    sample.high_watermark = summary.high_watermark.value();
    sample.last_stable_offset = summary.last_stable_offset.value();
    sample.segments = static_cast<int32_t>(summary.segment_count);
    if (const PartitionTraffic* traffic = TopicMetricsTable::TrafficOf(*partitions_[i])) {
      sample.bytes_in = traffic->bytes_in.load(std::memory_order_relaxed);
      sample.bytes_out = traffic->bytes_out.load(std::memory_order_relaxed);
    }
    sample.is_leader = summary.leader;
    sample.offline = summary.offline;
    sample.has_keys = summary.has_keys;
    sample.producer_ids = static_cast<int32_t>(summary.producer_ids);
    const int64_t late_before_ms =
        env_.clock.WallTimeMs() - config_.transactions.max_timeout_ms - kLateTransactionMarginMs;
    sample.has_late_transaction =
        summary.oldest_transaction_timestamp_ms.value_or(INT64_MAX) < late_before_ms;
    CopyRetention(summary.retention, env_.clock.WallTimeMs(), &sample);
    sample.min_insync_replicas = min_insync_replicas;
    sample.partitions_of_topic = topic == nullptr ? 0 : topic->partition_count();
    const auto* registration = topic == nullptr ? nullptr : topic->Partition(sample.partition);
    if (registration != nullptr) CopyClusterState(*registration, &sample);
    rows.push_back(std::move(sample));
  }
  co_return rows;
}

void BrokerMetricsSource::CopyClusterState(const metadata::PartitionRegistration& registration,
                                           PartitionSample* sample) const {
  sample->leader = registration.leader;
  sample->leader_is_preferred = registration.leader == registration.preferred_leader();
  sample->reassigning = !registration.adding_replicas.empty() || !registration.removing_replicas.empty();
  sample->replicas = static_cast<int32_t>(registration.replicas.size());
  sample->replication_factor =
      sample->replicas - static_cast<int32_t>(std::ranges::count_if(registration.replicas, [&](NodeId id) {
        return std::ranges::count(registration.adding_replicas, id) > 0;
      }));
  // The effective min.insync.replicas never exceeds the number of replicas.
  sample->min_insync_replicas = std::min(sample->min_insync_replicas, sample->replicas);
  sample->in_sync_replicas = static_cast<int32_t>(registration.isr.size());
}

int32_t BrokerMetricsSource::MinInsyncReplicas(std::string_view topic) const {
  const metadata::ConfigMap& overrides = image_->configs.Topic(topic);
  const auto found = overrides.find("min.insync.replicas");
  const auto number = found == overrides.end() ? std::nullopt : ParseJavaInt(JavaTrim(found->second));
  if (number) return *number;
  return components_.live_config.Current()->config.topic_defaults.min_insync_replicas;
}

env::Task<GroupsSample> BrokerMetricsSource::CollectGroups() {
  GroupsSample sample;
  // The visit skips partitions of __consumer_offsets that are still loading, but ListGroups reports them as
  // an error. The filter keeps the response empty.
  kafka::ListGroupsRequest request;
  request.states_filter.emplace_back("Dead");
  const kafka::ListGroupsResponse listed = co_await components_.groups.ListGroups(request);
  std::vector<kafka::lag::ConsumerGroup> groups;
  coordinator::GroupCoordinator::GroupVisitor visit = [&](PartitionIndex,
                                                          const coordinator::GroupView& view) {
    CountGroup(view, &sample.counts);
    if (view.group.Is(coordinator::GroupState::kDead)) return;
    groups.push_back(ToConsumerGroup(view, *components_.metadata_log.cache().Current()));
  };
  co_await components_.groups.VisitGroups(std::move(visit));
  const coordinator::CoordinatorStats stats = components_.groups.Stats();
  sample.memory_bytes = static_cast<int64_t>(stats.memory_bytes);
  sample.memory_limit_bytes = static_cast<int64_t>(stats.memory_limit_bytes);
  sample.memory_refusals = static_cast<int64_t>(stats.memory_refusals);
  sample.unreadable_records = static_cast<int64_t>(stats.unreadable_records);
  // This image is at least as new as the groups, so it contains every partition that they have committed.
  metadata::ImagePtr image = components_.metadata_log.cache().Current();
  const metadata::TopicImage* offsets = image->topics.Find(kConsumerOffsetsTopic);
  const metadata::TopicImage* offsets_before = image_->topics.Find(kConsumerOffsetsTopic);
  if (offsets != nullptr) sample.offsets_partitions = offsets->partition_count();
  if (offsets != nullptr && offsets_before != nullptr && listed.error_code == 0) {
    for (const auto& [index, partition] : offsets->partitions) {
      const metadata::PartitionRegistration* before = offsets_before->Partition(index);
      const bool led_before = before != nullptr && before->leader == config_.node_id;
      if (led_before && partition.leader == config_.node_id)
        sample.loaded_partitions.push_back(index.value());
    }
  }
  sample.lag = co_await lag_monitor_.Measure(std::move(image), std::move(groups));
  co_return sample;
}

env::Task<std::optional<ControllerSample>> BrokerMetricsSource::CollectController() {
  if (!config_.controller_role) co_return std::nullopt;
  auto count = [this] { return CountCluster(*image_); };
  ControllerSample sample = co_await env::RunBlocking<ControllerSample>(env_.blocking_pool, count);
  const metadata::QuorumDescription quorum = components_.metadata_log.Describe();
  sample.active = quorum.leader_id == config_.node_id;
  sample.timed_out_broker_heartbeats = components_.controller.timed_out_sessions();
  sample.new_active_controllers = quorum.leader_epoch.value();
  sample.last_committed_offset = quorum.high_watermark.value() - 1;
  sample.idle_ratio = idle_ratio_;
  sample.metadata_errors = components_.live_config.errors() + (quorum.failed ? 1 : 0);
  if (!sample.active) {
    sample.last_applied_lag_ms = env_.clock.WallTimeMs() - sample.last_applied_timestamp_ms;
  }
  co_return sample;
}

env::Task<RaftSample> BrokerMetricsSource::CollectRaft() {
  const metadata::QuorumDescription quorum = components_.metadata_log.Describe();
  RaftSample sample;
  const bool leads = quorum.leader_id == config_.node_id;
  sample.state = leads ? "leader" : quorum.leader_id == kNoNode ? "unattached" : "follower";
  if (!config_.controller_role) sample.state = "observer";
  sample.leader = quorum.leader_id.value();
  sample.epoch = quorum.leader_epoch.value();
  sample.vote = quorum.voted_id.value();
  sample.high_watermark = quorum.high_watermark.value();
  sample.log_end_offset = quorum.log_end_offset.value();
  sample.log_end_epoch = quorum.log_end_epoch.value();
  sample.voters = static_cast<int64_t>(quorum.voters.size());
  sample.observers = static_cast<int64_t>(quorum.observers.size());
  const env::MonotonicTime now = env_.clock.Now();
  const double seconds = absl::ToDoubleSeconds(now - rate_since_);
  if (leads && metadata_end_before_ > 0 && seconds > 0) {
    sample.append_records_rate = static_cast<double>(sample.log_end_offset - metadata_end_before_) / seconds;
  }
  rate_since_ = now;
  metadata_end_before_ = sample.log_end_offset;
  sample.poll_idle_ratio = idle_ratio_;
  sample.commit_latency_avg_ms = quorum.commit_latency_avg_ms;
  sample.commit_latency_max_ms = quorum.commit_latency_max_ms;
  sample.election_latency_avg_ms = sample.election_latency_max_ms = kUnknown;
  co_return sample;
}

env::Task<ServerSample> BrokerMetricsSource::CollectServer() {
  ServerSample sample;
  sample.broker_state = kRunning;  // Metrics are only served while the broker is running.
  for (const auto& [id, broker] : image_->cluster.brokers) sample.cluster_brokers += !broker.fenced;
  const metadata::BrokerRegistration* self = image_->cluster.Broker(config_.node_id);
  if (self != nullptr && !self->endpoints.empty()) {
    sample.broker_id = config_.node_id.value();
    sample.broker_address =
        ToString(env::Endpoint{self->endpoints.front().host, self->endpoints.front().port});
  }
  sample.invalid_settings = components_.live_config.invalid_settings();
  sample.metadata_version = image_->features.metadata_version();
  sample.network_idle_ratio = sample.handler_idle_ratio = idle_ratio_;
  for (const KafkaServer* server : components_.servers) {
    for (MemoryPoolSample& pool : server->MemoryPools()) {
      sample.memory_used_bytes += pool.used_bytes;
      sample.memory_available_bytes += std::max<int64_t>(0, pool.limit_bytes - pool.used_bytes);
      sample.memory_pools.push_back(std::move(pool));
    }
    sample.request_queue_size += server->requests_waiting();
    sample.response_queue_size += server->responses_waiting();
    for (KafkaServer::Count& count : server->ConnectionCounts()) {
      sample.listeners.push_back({std::move(count.listener), count.executor, count.connections});
    }
  }
  sample.memory_pools.push_back(
      {"fetch_sessions", components_.fetch_sessions.used_bytes(), kMaxFetchSessionsBytes});
  const auto sessions = co_await components_.fetch_sessions.All();
  sample.fetch_sessions = static_cast<int64_t>(sessions.size());
  for (const auto& session : sessions) {
    env::LaneGuard in_lane = co_await session->lane.Enter();
    sample.fetch_session_partitions += static_cast<int64_t>(session->size());
  }
  sample.waiting_fetches = components_.waiting.fetches.load();
  sample.waiting_produces = components_.waiting.produces.load();
  if (components_.transactions != nullptr) {
    const coordinator::TransactionStats stats = co_await components_.transactions->Stats();
    sample.transactions = ToTransactionsSample(stats, env_.clock.WallTimeMs());
  }
  replica::LogsHealth logs = co_await components_.check_logs();
  for (replica::FetcherView& fetcher : logs.fetchers.fetchers) {
    sample.fetchers.push_back(
        {fmt::format("ReplicaFetcherThread-{}-{}", fetcher.index, fetcher.leader.value()), fetcher.requests,
         fetcher.bytes, std::move(fetcher.lags)});
  }
  sample.failed_fetch_partitions = logs.fetchers.failed_partitions;
  sample.dead_fetchers = logs.fetchers.dead_fetchers;
  sample.max_fetch_lag = logs.fetchers.max_lag;
  for (const std::string& path : logs.directories) {
    sample.log_directories.emplace_back(path, std::ranges::count(logs.offline_directories, path) > 0);
  }
  auto measure = [&] { return MeasureDisks(env_.file_system, logs, config_.metadata_log.dir); };
  sample.disks = co_await env::RunBlocking<std::vector<DiskSample>>(env_.blocking_pool, measure);
  sample.storage_errors = static_cast<int64_t>(logs.storage_errors);
  sample.damaged_replicas = static_cast<int64_t>(logs.damaged_replicas);
  sample.damage_found = static_cast<int64_t>(logs.damage_found);
  sample.repairs = static_cast<int64_t>(logs.repairs);
  sample.scrubbed_bytes = static_cast<int64_t>(logs.scrubbed_bytes);
  sample.scrub_passes = static_cast<int64_t>(logs.scrub_passes);
  sample.max_dirty_percent = logs.max_dirty_ratio * 100;
  sample.time_since_last_compaction_ms = logs.ms_since_cleaner_ran;
  partitions_.clear();
  image_ = nullptr;
  co_return sample;
}

}  // namespace dohle::server
