#include "broker/server/monitoring/broker_metrics_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "broker/controller/controller.h"
#include "broker/controller/metadata_limits.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/metadata/losses.h"
#include "broker/metadata/metadata_log.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/replica_set.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/fetch/fetch_session_cache.h"
#include "broker/server/fetch/grown_topic_readers.h"
#include "broker/server/metrics/process_metrics.h"
#include "broker/server/monitoring/partition_metrics.h"
#include "broker/server/network/kafka_server.h"
#include "lib/env/env.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/growth_obstacle.h"
#include "lib/kafka/lag/lag_series.h"
#include "lib/kafka/volume_reserve.h"

namespace dohle::server {

struct GroupCounts {
  int64_t groups = 0;
  int64_t offsets = 0;
  std::map<coordinator::GroupType, int64_t> by_type;
  std::map<coordinator::GroupState, int64_t> by_state;
  std::map<std::pair<coordinator::GroupType, coordinator::GroupState>, int64_t> by_type_and_state;
};

// The groups that this broker coordinates.
struct GroupsSample {
  GroupCounts counts;
  std::shared_ptr<const kafka::lag::LagSnapshot> lag;  // It is null if the lag was not measured.
  int64_t offsets_partitions = 0;                      // The number of partitions of __consumer_offsets.
  std::vector<int32_t> loaded_partitions;  // The partitions of __consumer_offsets whose groups are in `lag`.
};

namespace {

using metrics::Exposition;

constexpr double kUnknown = std::numeric_limits<double>::quiet_NaN();
constexpr int32_t kRunning = 3;  // BrokerState.RUNNING in Apache Kafka.

void CountGroup(const coordinator::GroupView& view, GroupCounts* counts) {
  ++counts->groups;
  counts->offsets += std::ssize(view.offsets);
  ++counts->by_type[view.group.type()];
  ++counts->by_state[view.group.state()];
  ++counts->by_type_and_state[{view.group.type(), view.group.state()}];
}

kafka::lag::ConsumerGroup ToConsumerGroup(const coordinator::GroupView& view,
                                          const metadata::MetadataImage& image) {
  kafka::lag::ConsumerGroup group;
  group.id = view.group.id();
  group.type = kafka::lag::GroupTypeFromName(ToString(view.group.type()));
  group.members = static_cast<int32_t>(view.group.member_count());
  for (const coordinator::GroupView::Offset& offset : view.offsets) {
    if (offset.committed->offset < 0) continue;  // A negative offset means that none is committed.
    auto topic = group.topics.find(offset.topic);
    if (topic == group.topics.end()) topic = group.topics.try_emplace(std::string(offset.topic)).first;
    topic->second[offset.partition] = offset.committed->offset;
  }
  for (const coordinator::WaitingChild& child : view.waits) {
    const std::optional<int32_t>& parent = child.admission.waits_for;
    (parent ? group.withheld : group.released_without_offset)[child.topic][child.partition] =
        parent.value_or(0);
  }
  // Members can name any number of topics, but only those that exist have a lag.
  const coordinator::MemberSummary members = view.group.SummarizeMembers(
      [&image](std::string_view topic) { return image.topics.Find(topic) != nullptr; });
  // After a failover, only the records of the members name an address.
  std::string_view address = view.group.reservation.first_address();
  if (address.empty()) address = members.client_host;
  if (!address.empty()) group.address_hash = kafka::OffsetLookups::HashClientId(address);
  group.idle_members = members.idle_members;
  if (members.assigned_ms > 0) group.assigned_ms = members.assigned_ms;
  for (const std::string_view id : members.client_ids)
    group.clients.push_back(kafka::OffsetLookups::HashClientId(id));
  group.AddMemberTopics(members.topics);
  for (const auto& [topic_id, partition] : members.share_partitions) {
    if (const metadata::TopicImage* topic = image.topics.Find(topic_id))
      group.share_progress[topic->name][partition];
  }
  return group;
}

// Returns true if the group consumes a partition in which it has not committed. Only such a group has start offsets.
bool LacksCommit(const kafka::lag::ConsumerGroup& group, const metadata::MetadataImage& image) {
  if (group.type == kafka::lag::GroupType::kShare) return false;
  return std::ranges::any_of(group.topics, [&](const auto& entry) {
    const metadata::TopicImage* topic = image.topics.Find(entry.first);
    if (topic == nullptr) return false;
    // The group can also have offsets for partitions that do not exist yet.
    const auto& offsets = entry.second;
    const int32_t count = topic->partition_count();
    return std::distance(offsets.lower_bound(0), offsets.lower_bound(count)) < count;
  });
}

void WriteLag(const GroupsSample& groups, MetricsView view, Exposition& out) {
  WriteMetric(out, "dohle_group_coordinator_partitions", groups.offsets_partitions);
  BeginFamily(out, "dohle_group_coordinator_partition_loaded");
  for (const int32_t partition : groups.loaded_partitions) {
    out.Sample({{"partition", std::to_string(partition)}}, int64_t{1});
  }
  if (groups.lag == nullptr) return;
  metrics::Labels labels;
  const kafka::lag::SampleVisitor write = [&](const kafka::lag::SampleLabels& views, double value) {
    labels.resize(views.size());
    std::ranges::copy(views, labels.begin());
    out.Sample(labels, value);
  };
  for (const kafka::lag::LagFamily& family : kafka::lag::LagFamilies()) {
    using kafka::lag::LagSeries;
    const bool only_known_here = family.series == LagSeries::kStartOffset ||
                                 family.series == LagSeries::kWithheld ||
                                 family.series == LagSeries::kReleasedWithoutOffset;
    if (view == MetricsView::kOperator && !only_known_here) continue;
    BeginFamily(out, family.name);
    kafka::lag::VisitSamples(*groups.lag, family.series, {}, write);
  }
}

void WriteGrownTopicReaders(GrownTopicReaders* readers, const metadata::MetadataImage& image,
                            env::MonotonicTime now, Exposition& out) {
  std::vector<GrownTopicReaders::Counts> topics;
  if (readers != nullptr) topics = readers->Count(now);
  std::erase_if(topics, [&image](const auto& topic) { return image.topics.Find(topic.id) == nullptr; });
  BeginFamily(out, kafka::kPartitionsBeforeGrowthMetric);
  for (const auto& topic : topics) out.Sample({{"topic", topic.topic}}, int64_t{topic.partitions_before});
  BeginFamily(out, kafka::kPartitionReadersMetric);
  for (const auto& topic : topics) {
    for (const auto& [key, count] : topic.readers)
      out.Sample(
          {{"topic", topic.topic}, {"partition", std::to_string(key.first)}, {"client_id", key.second}},
          count);
  }
}

void WriteGroupCounts(GroupCounts counts, Exposition& out) {
  using enum coordinator::GroupState;
  const auto count = [&](std::string_view what, int64_t n) {
    WriteMetric(out, "kafka_coordinator_group_groupmetadatamanager_" + std::string(what), n);
  };
  count("numgroups", counts.groups);
  count("numgroupscompletingrebalance", counts.by_state[kCompletingRebalance]);
  count("numgroupsdead", counts.by_state[kDead]);
  count("numgroupsempty", counts.by_state[kEmpty]);
  count("numgroupspreparingrebalance", counts.by_state[kPreparingRebalance]);
  count("numgroupsstable", counts.by_state[kStable]);
  count("numoffsets", counts.offsets);
  using coordinator::GroupType;
  BeginFamily(out, "kafka_server_group_coordinator_metrics_group_count");
  for (int i = 0; i <= static_cast<int>(GroupType::kLast); ++i) {
    const auto type = static_cast<GroupType>(i);
    out.Sample({{"protocol", std::string(ToString(type))}}, counts.by_type[type]);
  }
  const auto count_states = [&](GroupType type, std::initializer_list<coordinator::GroupState> states) {
    BeginFamily(out,
                "kafka_server_group_coordinator_metrics_" + std::string(ToString(type)) + "_group_count");
    for (const coordinator::GroupState state : states)
      out.Sample({{"state", std::string(ToString(state))}}, counts.by_type_and_state[{type, state}]);
  };
  count_states(GroupType::kConsumer, {kAssigning, kEmpty, kReconciling, kStable});
  count_states(GroupType::kShare, {kEmpty, kStable});
  count_states(GroupType::kStreams, {kAssigning, kEmpty, kNotReady, kReconciling, kStable});
}

void WriteGroupLimits(const coordinator::CoordinatorStats& groups, Exposition& out) {
  WriteMetric(out, "dohle_group_coordinator_memory_bytes", groups.memory_bytes);
  WriteMetric(out, "dohle_group_coordinator_memory_limit_bytes", groups.memory_limit_bytes);
  WriteMetric(out, "dohle_group_coordinator_memory_refusals_total", groups.memory_refusals);
  WriteMetric(out, "dohle_group_coordinator_unreadable_records_total", groups.unreadable_records);
}

void WriteTransactions(const coordinator::TransactionStats& t, int64_t now_ms, Exposition& out) {
  const double age_ms = static_cast<double>(now_ms) - static_cast<double>(t.oldest_start_ms.value_or(now_ms));
  WriteMetric(out, "dohle_transaction_coordinator_aborts_total", t.aborts);
  WriteMetric(out, "dohle_transaction_coordinator_commits_total", t.commits);
  WriteMetric(out, "dohle_transaction_coordinator_completing_transactions", t.completing_transactions);
  WriteMetric(out, "dohle_transaction_coordinator_memory_bytes", t.memory_bytes);
  WriteMetric(out, "dohle_transaction_coordinator_memory_limit_bytes", t.memory_limit_bytes);
  WriteMetric(out, "dohle_transaction_coordinator_memory_refusals_total", t.memory_refusals);
  WriteMetric(out, "dohle_transaction_coordinator_oldest_transaction_age_seconds",
              std::max(age_ms, 0.0) / 1000);
  WriteMetric(out, "dohle_transaction_coordinator_open_transactions", t.open_transactions);
  WriteMetric(out, "dohle_transaction_coordinator_timeouts_total", t.timeouts);
  WriteMetric(out, "dohle_transaction_coordinator_transactional_ids", t.transactional_ids);
  WriteMetric(out, "dohle_transaction_coordinator_unreadable_records_total", t.unreadable_records);
}

// Writes the controller's metrics that require a pass over the whole metadata.
void WriteClusterCounts(const metadata::MetadataImage& image, Exposition& out) {
  int64_t fenced = 0, active = 0, shutting_down = 0;
  for (const auto& [id, broker] : image.cluster.brokers) {
    fenced += broker.fenced;
    active += !broker.fenced;
    shutting_down += broker.in_controlled_shutdown;
  }
  int64_t partitions = 0, offline = 0, imbalanced = 0;
  for (const auto& [id, topic] : image.topics.by_id) {
    for (const auto& [index, partition] : topic.partitions) {
      ++partitions;
      offline += partition.leader == kNoNode;
      imbalanced += partition.leader != partition.preferred_leader();
    }
  }
  WriteMetric(out, "kafka_controller_kafkacontroller_activebrokercount", active);
  WriteMetric(out, "kafka_controller_kafkacontroller_controlledshutdownbrokercount", shutting_down);
  WriteMetric(out, "kafka_controller_kafkacontroller_fencedbrokercount", fenced);
  WriteMetric(out, "kafka_controller_kafkacontroller_globalpartitioncount", partitions);
  WriteMetric(out, "kafka_controller_kafkacontroller_globaltopiccount", image.topics.by_id.size());
  WriteMetric(out, "kafka_controller_kafkacontroller_offlinepartitionscount", offline);
  WriteMetric(out, "kafka_controller_kafkacontroller_preferredreplicaimbalancecount", imbalanced);
  const auto amounts = controller::MeasureMetadata(image);
  BeginFamily(out, "dohle_metadata_limit");
  for (const controller::MetadataAmount& amount : amounts) out.Sample({{"kind", amount.kind}}, amount.limit);
  BeginFamily(out, "dohle_metadata_used");
  for (const controller::MetadataAmount& amount : amounts) out.Sample({{"kind", amount.kind}}, amount.used);
}

// Every node reports the total, so that the alert does not depend on the controllers.
void WriteLosses(const metadata::MetadataImage& image, bool by_partition, Exposition& out) {
  int64_t total = 0;
  std::map<std::tuple<std::string, int32_t, bool>, int64_t> counts;
  for (const kafka::MergedLoss& merged : kafka::MergeLosses(metadata::LossesIn(image))) {
    const kafka::Loss& loss = merged.entries.front();
    if (loss.acknowledged()) continue;
    total += loss.count;
    // The name of a stray directory can contain any bytes, which would invalidate the page.
    const bool printable = std::ranges::all_of(loss.topic, [](char c) { return c > ' ' && c <= '~'; });
    if (loss.partition >= 0 && printable) ++counts[{loss.topic, loss.partition, merged.is_certain}];
  }
  WriteMetric(out, "dohle_losses", total);
  if (!by_partition) return;
  BeginFamily(out, "dohle_partition_losses");
  for (const auto& [key, count] : counts) {
    const auto& [topic, partition, is_certain] = key;
    out.Sample({{"topic", topic},
                {"partition", std::to_string(partition)},
                {"kind", kafka::LossKindName(is_certain)}},
               count);
  }
}

void WriteNetwork(std::span<const KafkaServer* const> servers, const FetchSessionCache& sessions,
                  Exposition& out) {
  std::vector<MemoryPoolSample> pools;
  int64_t used_bytes = 0, available_bytes = 0, requests = 0, responses = 0;
  BeginFamily(out, "kafka_server_socket_server_metrics_connection_count");
  for (const KafkaServer* server : servers) {
    for (const KafkaServer::Count& count : server->ConnectionCounts())
      out.Sample({{"listener", count.listener}, {"networkProcessor", std::to_string(count.executor)}},
                 count.connections);
    for (MemoryPoolSample& pool : server->MemoryPools()) {
      used_bytes += pool.used_bytes;
      available_bytes += std::max<int64_t>(0, pool.limit_bytes - pool.used_bytes);
      pools.push_back(std::move(pool));
    }
    requests += server->requests_waiting();
    responses += server->responses_waiting();
  }
  pools.push_back({"fetch_sessions", sessions.used_bytes(), kMaxFetchSessionsBytes});
  BeginFamily(out, "dohle_memory_pool_limit_bytes");
  for (const MemoryPoolSample& pool : pools) out.Sample({{"pool", pool.pool}}, pool.limit_bytes);
  BeginFamily(out, "dohle_memory_pool_used_bytes");
  for (const MemoryPoolSample& pool : pools) out.Sample({{"pool", pool.pool}}, pool.used_bytes);
  WriteMetric(out, "dohle_memory_admitted_bytes", used_bytes);
  WriteMetric(out, "kafka_network_requestchannel_requestqueuesize", requests);
  WriteMetric(out, "kafka_network_requestchannel_responsequeuesize", responses);
  WriteMetric(out, "kafka_network_socketserver_memorypoolavailable", available_bytes);
  WriteMetric(out, "kafka_network_socketserver_memorypoolused", used_bytes);
}

env::Task<void> WriteFetchSessions(FetchSessionCache& cache, Exposition& out) {
  const auto sessions = co_await cache.All();
  size_t partitions = 0;
  for (const auto& session : sessions) {
    env::LaneGuard in_lane = co_await session->lane.Enter();
    partitions += session->size();
  }
  WriteMetric(out, "kafka_server_fetchsessioncache_numincrementalfetchpartitionscached", partitions);
  WriteMetric(out, "kafka_server_fetchsessioncache_numincrementalfetchsessions", sessions.size());
}

// Returns the name that the fetcher's thread would have in Apache Kafka.
std::string FetcherName(const replica::FetcherView& fetcher) {
  return fmt::format("ReplicaFetcherThread-{}-{}", fetcher.index, fetcher.leader.value());
}

void WriteFetchers(const replica::FetchersHealth& health, Exposition& out) {
  BeginFamily(out, "kafka_server_fetcherlagmetrics_consumerlag");
  for (const replica::FetcherView& fetcher : health.fetchers) {
    const std::string id = FetcherName(fetcher);
    for (const auto& [name, lag] : fetcher.lags)
      out.Sample(
          {{"clientId", id}, {"topic", name.topic}, {"partition", std::to_string(name.partition.value())}},
          lag);
  }
  BeginFamily(out, "kafka_server_fetcherstats_bytes_total");
  for (const auto& fetcher : health.fetchers) out.Sample({{"clientId", FetcherName(fetcher)}}, fetcher.bytes);
  BeginFamily(out, "kafka_server_fetcherstats_requests_total");
  for (const auto& fetcher : health.fetchers)
    out.Sample({{"clientId", FetcherName(fetcher)}}, fetcher.requests);
  const Exposition::LabelViews all = {{"clientId", "Replica"}};
  WriteMetric(out, "kafka_server_replicafetchermanager_deadthreadcount", 0,
              all);  // Fetchers have no threads.
  WriteMetric(out, "kafka_server_replicafetchermanager_failedpartitionscount", health.failed_partitions, all);
  WriteMetric(out, "kafka_server_replicafetchermanager_maxlag", health.max_lag, all);
}

void WriteLogsHealth(const replica::LogsHealth& logs, Exposition& out) {
  WriteMetric(out, "dohle_log_damage_found_total", logs.damage_found);
  WriteMetric(out, "dohle_log_damaged_replicas", logs.damaged_replicas);
  WriteMetric(out, "dohle_log_repairs_total", logs.repairs);
  WriteMetric(out, "dohle_log_scrub_passes_total", logs.scrub_passes);
  WriteMetric(out, "dohle_log_scrubbed_bytes_total", logs.scrubbed_bytes);
  WriteMetric(out, "dohle_storage_errors_total", logs.storage_errors);
  WriteMetric(out, "kafka_log_logcleanermanager_max_dirty_percent", logs.max_dirty_ratio * 100);
  WriteMetric(out, "kafka_log_logcleanermanager_time_since_last_run_ms", logs.ms_since_cleaner_ran);
  WriteMetric(out, "kafka_log_logmanager_offlinelogdirectorycount", logs.offline_directories.size());
  BeginFamily(out, "kafka_log_logmanager_logdirectoryoffline");
  for (const std::string& path : logs.directories)
    out.Sample({{"logDirectory", path}}, int64_t{std::ranges::count(logs.offline_directories, path) > 0});
}

// The space of the file system that holds a log directory.
struct DiskSample {
  std::string path;
  int64_t capacity_bytes = 0;
  int64_t available_bytes = 0;  // The free space outside the reserve (see storage::DiskReserve).
  int64_t reserve_bytes = 0;    // The free space within the reserve.
};

// Blocks. A directory whose space cannot be determined is left out.
void WriteDisks(env::FileSystem& file_system, const replica::LogsHealth& logs,
                const std::string& metadata_directory, Exposition& out) {
  std::vector<std::string> paths = logs.directories;
  if (std::ranges::count(paths, metadata_directory) == 0) paths.push_back(metadata_directory);
  std::vector<DiskSample> disks;
  for (const std::string& path : paths) {
    if (std::ranges::count(logs.offline_directories, path) > 0) continue;
    const StatusOr<env::SpaceInfo> space = file_system.Space(path);
    if (!space.ok()) continue;
    const auto free = static_cast<int64_t>(space->free_bytes);
    const int64_t reserve = std::min(free, kafka::VolumeReserveBytes(space->total_bytes));
    disks.push_back({path, static_cast<int64_t>(space->total_bytes), free - reserve, reserve});
  }
  BeginFamily(out, "dohle_log_dir_available_bytes");
  for (const DiskSample& disk : disks) out.Sample({{"logDirectory", disk.path}}, disk.available_bytes);
  BeginFamily(out, "dohle_log_dir_capacity_bytes");
  for (const DiskSample& disk : disks) out.Sample({{"logDirectory", disk.path}}, disk.capacity_bytes);
  BeginFamily(out, "dohle_log_dir_reserve_bytes");
  for (const DiskSample& disk : disks) out.Sample({{"logDirectory", disk.path}}, disk.reserve_bytes);
}

env::Task<std::vector<PartitionSample>> SamplePartitions(const replica::PartitionRegistry& registry,
                                                         env::BlockingPool& pool) {
  const auto partitions = co_await replica::OnIoThread(pool, [&] { return registry.All(); });
  std::vector<PartitionSample> samples;
  samples.reserve(partitions.size());
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& partition : partitions) {
    if (slice.IsOver()) co_await slice.Pause();
    replica::PartitionSummary summary = co_await partition->Summarize();
    samples.push_back({std::move(summary), partition->config()->min_insync_replicas});
    if (const PartitionTraffic* traffic = TopicMetricsTable::TrafficOf(*partition)) {
      samples.back().bytes_in = traffic->bytes_in.load(std::memory_order_relaxed);
      samples.back().bytes_out = traffic->bytes_out.load(std::memory_order_relaxed);
    }
  }
  co_return samples;
}

// Returns true if this broker leads `partition`, but another one may have taken over without its knowledge. A lost
// controller alone does not count, because a replica that still fetches from this broker is not its successor.
env::Task<bool> MayHaveUnknownSuccessor(replica::Partition& partition) {
  constexpr int64_t kMaxFollowerSilenceMs = 10'000;
  replica::ReplicaRole& role = partition.role();
  if (!role.context().may_be_outdated()) co_return false;
  const env::LaneGuard in_lane = co_await partition.local_log().EnterLane();
  if (role.leader_state() == nullptr) co_return false;
  std::set<NodeId> silent(role.leadership().replicas.begin(), role.leadership().replicas.end());
  silent.erase(role.node_id());
  for (const auto& listener : role.leader_state()->followers().Live()) {
    const std::optional<replica::ActiveFollower> follower = listener->active_follower();
    if (follower && role.context().NowMs() - follower->since_ms <= kMaxFollowerSilenceMs)
      silent.erase(follower->id);
  }
  co_return !silent.empty();
}

// Returns the partitions of __consumer_offsets whose groups may have another coordinator by now.
env::Task<std::set<PartitionIndex>> DoubtfulOffsetsPartitions(const metadata::MetadataImage& image,
                                                              const replica::PartitionRegistry& partitions) {
  std::set<PartitionIndex> doubtful;
  const metadata::TopicImage* offsets = image.topics.Find(kConsumerOffsetsTopic);
  if (offsets == nullptr) co_return doubtful;
  for (const auto& entry : offsets->partitions) {
    const std::shared_ptr<replica::Partition> partition = partitions.Find(offsets->id, entry.first);
    if (partition == nullptr) continue;
    const bool is_doubtful = co_await MayHaveUnknownSuccessor(*partition);
    if (is_doubtful) doubtful.insert(entry.first);
  }
  co_return doubtful;
}

}  // namespace

BrokerMetricsSource::BrokerMetricsSource(env::Env& env, Components components)
    : env_(env),
      components_(std::move(components)),
      config_(components_.live_config.startup_config().config),
      lag_monitor_(env, config_, components_.metadata_log.cache(), components_.partitions,
                   components_.share_persister) {
  idle_since_ = rate_since_ = env_.clock.Now();
}

env::Task<std::string> BrokerMetricsSource::Scrape(metrics::Registry& registry, MetricsView view) {
  return view == MetricsView::kAll ? ScrapeAll(registry) : ScrapeForOperator(registry);
}

env::Task<GroupLagMonitor::Snapshot> BrokerMetricsSource::MeasureLag() {
  const metadata::ImagePtr image = components_.metadata_log.cache().Current();
  const GroupsSample groups = co_await CollectGroups(*image, MetricsView::kAll);
  co_return groups.lag;
}

void BrokerMetricsSource::StartWatchingLag() {
  DOHLE_CHECK(watch_ended_ == nullptr);
  watch_ended_ = std::make_shared<env::OneShot<bool>>();
  env::Spawn(*env_.executors.front(), WatchLag());
}

env::Task<void> BrokerMetricsSource::WatchLag() {
  while (!co_await stop_.SleepFor(lag_monitor_.TimeUntilDue())) {
    if (lag_monitor_.TimeUntilDue() == absl::ZeroDuration()) co_await MeasureLag();
  }
  watch_ended_->Set(true);
}

void BrokerMetricsSource::Stop() {
  stop_.Stop();
  lag_monitor_.Stop();
}

env::Task<void> BrokerMetricsSource::Join() {
  if (watch_ended_ != nullptr) co_await watch_ended_->WaitForever();
}

env::Task<std::string> BrokerMetricsSource::ScrapeForOperator(metrics::Registry& registry) {
  const metadata::ImagePtr image = components_.metadata_log.cache().Current();
  const auto partitions = co_await SamplePartitions(components_.partitions, env_.blocking_pool);
  const GroupsSample groups = co_await CollectGroups(*image, MetricsView::kOperator);
  Exposition out;
  if (components_.count_damaged_replicas != nullptr)
    WriteMetric(out, "dohle_log_damaged_replicas", components_.count_damaged_replicas());
  WriteMetric(out, "dohle_metrics_scrapes_total", ++scrapes_);
  co_await replica::OnIoThread(env_.blocking_pool, [&] {
    registry.CollectOnly(
        {"kafka_server_brokertopicmetrics_bytesin_total", "kafka_server_brokertopicmetrics_bytesout_total"},
        env_.clock.WallTimeMs(), out);
    WriteLag(groups, MetricsView::kOperator, out);
    if (components_.write_archive) components_.write_archive(out);
    WritePartitionTraffic(partitions, out);
    WriteGrownTopicReaders(components_.grown_topic_readers, *image, env_.clock.Now(), out);
    WriteProcessStat(env_.file_system, out);
    WriteBusyTime(out);
  });
  co_return out.Take();
}

env::Task<std::string> BrokerMetricsSource::ScrapeAll(metrics::Registry& registry) {
  const env::MonotonicTime started = env_.clock.Now();
  const metadata::ImagePtr image = components_.metadata_log.cache().Current();
  // Apache Kafka measures each kind of thread separately. The event loops do the work of all of them.
  const double idle_ratio = TakeIdleRatio();
  auto partitions = co_await SamplePartitions(components_.partitions, env_.blocking_pool);
  const GroupsSample groups = co_await CollectGroups(*image, MetricsView::kAll);
  coordinator::TransactionStats transactions;
  if (components_.transactions != nullptr) transactions = co_await components_.transactions->Stats();
  const replica::LogsHealth logs = co_await components_.check_logs();

  Exposition out;
  WriteMetric(out, "dohle_metrics_scrapes_total", ++scrapes_);
  WriteBroker(*image, idle_ratio, out);
  WriteRaft(idle_ratio, out);
  if (config_.controller_role) WriteController(*image, idle_ratio, out);
  WriteNetwork(components_.servers, components_.fetch_sessions, out);
  co_await WriteFetchSessions(components_.fetch_sessions, out);
  WriteLogsHealth(logs, out);
  WriteGroupCounts(groups.counts, out);
  WriteGroupLimits(components_.groups.Stats(), out);
  WriteTransactions(transactions, env_.clock.WallTimeMs(), out);
  // The remaining metrics read files, or their number grows with the number of partitions.
  co_await replica::OnIoThread(env_.blocking_pool, [&] {
    WriteDisks(env_.file_system, logs, config_.metadata_log_dir, out);
    if (config_.controller_role) WriteClusterCounts(*image, out);
    WriteLosses(*image, config_.controller_role, out);
    const int64_t now_ms = env_.clock.WallTimeMs();
    registry.Collect(now_ms, out);
    WriteFetchers(logs.fetchers, out);
    WriteLag(groups, MetricsView::kAll, out);
    if (components_.write_archive) components_.write_archive(out);
    if (components_.include_archive) std::ranges::for_each(partitions, components_.include_archive);
    WritePartitionMetrics(partitions, *image, now_ms, config_.transaction_max_timeout_ms, out);
    WriteGrownTopicReaders(components_.grown_topic_readers, *image, env_.clock.Now(), out);
    WriteProcessMetrics(env_.file_system, out);
    WriteBusyTime(out);
    WriteMetric(out, "dohle_scrape_partitions", partitions.size());
    WriteMetric(out, "dohle_scrape_duration_seconds", absl::ToDoubleSeconds(env_.clock.Now() - started));
  });
  co_return out.Take();
}

void BrokerMetricsSource::WriteBusyTime(Exposition& out) {
  if (!components_.read_resource_times) return;
  ResourceTimes times = components_.read_resource_times();
  const BusyTime::Totals totals = busy_time_.Observe(env_.clock.Now(), std::move(times));
  BeginFamily(out, "dohle_busy_seconds_total");
  out.Sample({{"resource", "disk"}}, absl::ToDoubleSeconds(totals.disk));
  out.Sample({{"resource", "processor"}}, absl::ToDoubleSeconds(totals.processor));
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

env::Task<GroupsSample> BrokerMetricsSource::CollectGroups(const metadata::MetadataImage& image_before,
                                                           MetricsView metrics_view) {
  GroupsSample sample;
  // The visit skips partitions of __consumer_offsets that are still loading, but ListGroups reports them as
  // an error. The filter keeps the response empty.
  kafka::ListGroupsRequest request;
  request.states_filter.emplace_back("Dead");
  const kafka::ListGroupsResponse listed = co_await components_.groups.ListGroups(request);
  std::vector<kafka::lag::ConsumerGroup> groups;
  // The recording rules take the largest lag of all brokers, so an outdated one would hide the successor's.
  const std::set<PartitionIndex> doubtful =
      co_await DoubtfulOffsetsPartitions(image_before, components_.partitions);
  coordinator::GroupCoordinator::GroupVisitor visit = [&](PartitionIndex shard,
                                                          const coordinator::GroupView& view) {
    if (doubtful.contains(shard)) return;
    CountGroup(view, &sample.counts);
    if (view.group.Is(coordinator::GroupState::kDead)) return;
    groups.push_back(ToConsumerGroup(view, *components_.metadata_log.cache().Current()));
  };
  co_await components_.groups.VisitGroups(std::move(visit));
  // This image is at least as new as the groups, so it contains every partition that they have committed.
  metadata::ImagePtr image = components_.metadata_log.cache().Current();
  const metadata::TopicImage* offsets = image->topics.Find(kConsumerOffsetsTopic);
  const metadata::TopicImage* offsets_before = image_before.topics.Find(kConsumerOffsetsTopic);
  if (offsets != nullptr) sample.offsets_partitions = offsets->partition_count();
  if (offsets != nullptr && offsets_before != nullptr && listed.error_code == 0) {
    for (const auto& [index, partition] : offsets->partitions) {
      const metadata::PartitionRegistration* before = offsets_before->Partition(index);
      const bool led_before = before != nullptr && before->leader == config_.node_id;
      if (led_before && partition.leader == config_.node_id && !doubtful.contains(index))
        sample.loaded_partitions.push_back(index.value());
    }
  }
  // A measurement sends requests to all other brokers. The operator measures the lag itself, and needs only the
  // start offsets and the withheld partitions. One more measurement follows after they have become unnecessary, because
  // the monitor would otherwise apply them to a later group of the same name.
  const auto lacks_commit = [&](const kafka::lag::ConsumerGroup& group) {
    return LacksCommit(group, *image) || !group.withheld.empty() || !group.released_without_offset.empty();
  };
  const bool had_start_offsets = has_start_offsets_.exchange(std::ranges::any_of(groups, lacks_commit));
  if (metrics_view == MetricsView::kOperator && !had_start_offsets && !has_start_offsets_) co_return sample;
  sample.lag = co_await lag_monitor_.Measure(std::move(image), std::move(groups));
  co_return sample;
}

void BrokerMetricsSource::WriteController(const metadata::MetadataImage& image, double idle_ratio,
                                          Exposition& out) const {
  const metadata::QuorumDescription quorum = components_.metadata_log.Describe();
  const bool active = quorum.leader_id == config_.node_id;
  const int64_t applied_ms = image.provenance.last_contained_log_time_ms;
  const auto write = [&](std::string_view name, int64_t value) {
    WriteMetric(out, fmt::format("kafka_controller_kafkacontroller_{}", name), value);
  };
  write("activecontrollercount", active);
  write("lastappliedrecordlagms", active ? 0 : env_.clock.WallTimeMs() - applied_ms);
  write("lastappliedrecordoffset", image.provenance.last_contained_offset.value());
  write("lastappliedrecordtimestamp", applied_ms);
  write("lastcommittedrecordoffset", quorum.high_watermark.value() - 1);
  write("metadataerrorcount", components_.live_config.errors() + (quorum.failed ? 1 : 0));
  write("newactivecontrollerscount", quorum.leader_epoch.value());
  write("timedoutbrokerheartbeatcount", components_.controller.timed_out_sessions());
  WriteMetric(out, "kafka_controller_controllereventmanager_avgidleratio", idle_ratio);
}

void BrokerMetricsSource::WriteRaft(double idle_ratio, Exposition& out) {
  const metadata::QuorumDescription quorum = components_.metadata_log.Describe();
  const bool leads = quorum.leader_id == config_.node_id;
  std::string_view state = leads ? "leader" : quorum.leader_id == kNoNode ? "unattached" : "follower";
  if (!config_.controller_role) state = "observer";
  const env::MonotonicTime now = env_.clock.Now();
  const double seconds = absl::ToDoubleSeconds(now - rate_since_);
  const int64_t end = quorum.log_end_offset.value();
  double append_rate = 0;
  if (leads && metadata_end_before_ > 0 && seconds > 0)
    append_rate = static_cast<double>(end - metadata_end_before_) / seconds;
  rate_since_ = now;
  metadata_end_before_ = end;
  WriteMetric(out, "kafka_server_raftmetrics_append_records_rate", append_rate);
  WriteMetric(out, "kafka_server_raftmetrics_commit_latency_avg", quorum.commit_latency_avg_ms);
  WriteMetric(out, "kafka_server_raftmetrics_commit_latency_max", quorum.commit_latency_max_ms);
  WriteMetric(out, "kafka_server_raftmetrics_current_epoch", quorum.leader_epoch.value());
  WriteMetric(out, "kafka_server_raftmetrics_current_leader", quorum.leader_id.value());
  WriteMetric(out, "kafka_server_raftmetrics_current_state", 1, {{"current_state", state}});
  WriteMetric(out, "kafka_server_raftmetrics_current_vote", quorum.voted_id.value());
  WriteMetric(out, "kafka_server_raftmetrics_high_watermark", quorum.high_watermark.value());
  WriteMetric(out, "kafka_server_raftmetrics_log_end_epoch", quorum.log_end_epoch.value());
  WriteMetric(out, "kafka_server_raftmetrics_log_end_offset", end);
  WriteMetric(out, "kafka_server_raftmetrics_number_of_observers", quorum.observers.size());
  WriteMetric(out, "kafka_server_raftmetrics_number_of_voters", quorum.voters.size());
  WriteMetric(out, "kafka_server_raftmetrics_poll_idle_ratio_avg", idle_ratio);
  // Dashboards for Apache Kafka query the following metrics, which Dohle does not measure.
  WriteMetric(out, "kafka_server_raftmetrics_election_latency_avg", kUnknown);
  WriteMetric(out, "kafka_server_raftmetrics_election_latency_max", kUnknown);
  WriteMetric(out, "kafka_server_raftmetrics_fetch_records_rate", 0);
  WriteMetric(out, "kafka_server_raftmetrics_number_unknown_voter_connections", 0);
  WriteMetric(out, "kafka_server_raftchannelmetrics_incoming_byte_total", 0);
  WriteMetric(out, "kafka_server_raftchannelmetrics_outgoing_byte_total", 0);
  WriteMetric(out, "kafka_server_raftchannelmetrics_request_total", 0);
  WriteMetric(out, "kafka_server_raftchannelmetrics_response_total", 0);
}

void BrokerMetricsSource::WriteBroker(const metadata::MetadataImage& image, double idle_ratio,
                                      Exposition& out) const {
  BeginFamily(out, "kafka_broker_info");
  const metadata::BrokerRegistration* self = image.cluster.Broker(config_.node_id);
  if (self != nullptr && !self->endpoints.empty()) {
    const env::Endpoint address{self->endpoints.front().host, self->endpoints.front().port};
    out.Sample({{"address", ToString(address)}, {"id", std::to_string(config_.node_id.value())}}, int64_t{1});
  }
  int64_t brokers = 0;
  for (const auto& [id, broker] : image.cluster.brokers) brokers += !broker.fenced;
  WriteMetric(out, "kafka_brokers", brokers);
  WriteMetric(out, "dohle_config_invalid_settings", components_.live_config.invalid_settings());
  WriteMetric(out, "kafka_network_socketserver_networkprocessoravgidle_percent", idle_ratio);
  WriteMetric(out, "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", idle_ratio);
  // Metrics are only served while the broker is running.
  WriteMetric(out, "kafka_server_kafkaserver_brokerstate", kRunning);
  WriteMetric(out, "kafka_server_metadataloader_currentmetadataversion", image.features.metadata_version());
  BeginFamily(out, "kafka_server_delayedoperationpurgatory_purgatorysize");
  out.Sample({{"delayedOperation", "Fetch"}}, components_.waiting.fetches.load());
  out.Sample({{"delayedOperation", "Produce"}}, components_.waiting.produces.load());
}

}  // namespace dohle::server
