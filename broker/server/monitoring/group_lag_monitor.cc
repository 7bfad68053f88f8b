#include "broker/server/monitoring/group_lag_monitor.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/metadata/endpoint_of.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/env.h"
#include "lib/env/run_on.h"
#include "lib/env/yield.h"
#include "lib/kafka/replica_id.h"

namespace dohle::server {
namespace {

using kafka::lag::BatchRequest;
using kafka::lag::LogBounds;

// A scrape must not fail because another broker hangs.
constexpr absl::Duration kLagMeasurementTimeout = absl::Milliseconds(500);
constexpr absl::Duration kLagRequestTimeout = absl::Seconds(5);
constexpr absl::Duration kLagReconnectPause = absl::Seconds(1);
constexpr size_t kBoundsBetweenYields = 256;
// Consumers commit every five seconds by default, so more frequent measurements would add nothing to a verdict.
constexpr absl::Duration kMinLagPause = absl::Seconds(5);
constexpr absl::Duration kMaxLagPause = absl::Seconds(15);
constexpr absl::Duration kLagPausePerPartition = absl::Microseconds(50);

std::vector<kafka::lag::TopicLeaders> ConsumedTopics(const metadata::MetadataImage& image,
                                                     const std::vector<kafka::lag::ConsumerGroup>& groups) {
  std::set<std::string_view> names;
  for (const kafka::lag::ConsumerGroup& group : groups) {
    for (const auto& [name, offsets] : group.topics) names.insert(name);
  }
  std::vector<kafka::lag::TopicLeaders> topics;
  for (const std::string_view name : names) {
    const metadata::TopicImage* topic = image.topics.Find(name);
    if (topic == nullptr) continue;
    std::vector<NodeId> leaders(static_cast<size_t>(topic->partition_count()), kNoNode);
    for (const auto& [index, partition] : topic->partitions) {
      leaders[static_cast<size_t>(index.value())] = partition.leader;
    }
    topics.push_back({topic->name, topic->id, std::move(leaders)});
  }
  return topics;
}

// Reads the records with blocking I/O. A result is nullopt if its fetch has failed or its records cannot be read.
std::vector<std::optional<kafka::lag::FetchedBatches>> ReadFetched(
    const std::vector<std::optional<replica::FetchedPartition>>& fetches) {
  std::vector<std::optional<kafka::lag::FetchedBatches>> results(fetches.size());
  for (size_t i = 0; i < fetches.size(); ++i) {
    if (!fetches[i]) continue;
    StatusOr<std::string> bytes = storage::ReadIntoMemory(fetches[i]->records);
    if (!bytes.ok() || bytes->size() != fetches[i]->records.length) continue;
    results[i].emplace().bytes = *std::move(bytes);
    results[i]->not_local = fetches[i]->remote_read != nullptr;
    for (const storage::AbortedTransaction& aborted : fetches[i]->aborted)
      results[i]->aborted.emplace_back(aborted.first_offset.value(), aborted.producer_id.value());
  }
  return results;
}

}  // namespace

absl::Duration PauseAfterMeasurement(const kafka::lag::LagSnapshot& lag) {
  const auto is_stopped = [](const kafka::lag::GroupSize& group) {
    return group.verdict.verdict == kafka::lag::Verdict::kStopped;
  };
  // A measurement without groups sends no request, so the first group may be noticed early.
  if (!lag.groups.empty() && std::ranges::all_of(lag.groups, is_stopped)) return kMaxLagPause;
  int64_t partitions = 0;
  for (const kafka::lag::TopicLag& topic : lag.lags) partitions += std::ssize(topic.partitions);
  return std::clamp(partitions * kLagPausePerPartition, kMinLagPause, kMaxLagPause);
}

// Reads this broker's partitions directly, because its advertised address may not be reachable from itself.
class GroupLagMonitor::Reader : public kafka::lag::LogReader {
 public:
  Reader(env::Env& env, const BrokerConfig& config, const metadata::MetadataCache& metadata,
         const replica::PartitionRegistry& partitions)
      : env_(env), config_(config), metadata_(metadata), partitions_(partitions) {}

  env::Task<std::vector<std::optional<LogBounds>>> ReadBounds(
      NodeId leader, std::vector<TopicPartition> partitions) override {
    std::vector<std::optional<LogBounds>> bounds(partitions.size());
    if (leader != config_.node_id) {
      std::optional<kafka::lag::RemoteLogReader> remote = RemoteReader(leader);
      if (remote) bounds = co_await remote->ReadBounds(leader, std::move(partitions));
      co_return bounds;
    }
    for (size_t i = 0; i < partitions.size(); ++i) {
      if (i % kBoundsBetweenYields == 0) co_await env::Yield();
      const auto partition = partitions_.Find(partitions[i].topic, partitions[i].partition);
      if (partition == nullptr) continue;
      const auto check = co_await partition->CheckEpochAndBounds(kNoLeaderEpoch);
      // The high watermark of a new leader may be lower than offsets that consumers have read (KIP-207).
      if (!check.ok() || check->high_watermark_lags) continue;
      bounds[i] = LogBounds{check->log_start_offset.value(), check->high_watermark.value(),
                            check->last_stable_offset.value()};
    }
    co_return bounds;
  }

  env::Task<std::vector<std::optional<std::string>>> ReadHistories(
      NodeId leader, std::vector<TopicPartition> partitions) override {
    std::vector<std::optional<std::string>> histories(partitions.size());
    if (leader != config_.node_id) {
      std::optional<kafka::lag::RemoteLogReader> remote = RemoteReader(leader);
      if (remote) histories = co_await remote->ReadHistories(leader, std::move(partitions));
      co_return histories;
    }
    for (size_t i = 0; i < partitions.size(); ++i) {
      if (i % kBoundsBetweenYields == 0) co_await env::Yield();
      const auto partition = partitions_.Find(partitions[i].topic, partitions[i].partition);
      auto encode = [&](storage::Log& log, Offset) {
        histories[i] = log.history().Encode();
        return OkStatus();
      };
      if (partition != nullptr) (co_await partition->WithLog(encode)).IgnoreError();
    }
    co_return histories;
  }

  env::Task<std::vector<std::optional<kafka::lag::FetchedBatches>>> ReadBatches(
      NodeId leader, std::vector<BatchRequest> requests, bool read_committed) override {
    if (leader != config_.node_id) {
      std::optional<kafka::lag::RemoteLogReader> remote = RemoteReader(leader);
      if (!remote) co_return std::vector<std::optional<kafka::lag::FetchedBatches>>(requests.size());
      co_return co_await remote->ReadBatches(leader, std::move(requests), read_committed);
    }
    std::vector<std::optional<replica::FetchedPartition>> fetches(requests.size());
    bool has_records = false;
    for (size_t i = 0; i < requests.size(); ++i) {
      const TopicPartition& name = requests[i].partition;
      const auto partition = partitions_.Find(name.topic, name.partition);
      if (partition == nullptr) continue;
      replica::FetchOptions options;
      options.offset = Offset(requests[i].offset);
      options.max_bytes = static_cast<uint64_t>(requests[i].max_bytes);
      options.read_committed = read_committed;
      options.min_one_batch = !has_records;
      replica::FetchedPartition fetched = co_await partition->Fetch(std::move(options), nullptr);
      if (!fetched.status.ok()) continue;
      has_records = has_records || fetched.records.length > 0;
      fetches[i] = std::move(fetched);
    }
    auto read = [&fetches] { return ReadFetched(fetches); };
    co_return co_await env::RunBlocking<std::vector<std::optional<kafka::lag::FetchedBatches>>>(
        env_.blocking_pool, read);
  }

  env::Task<std::vector<std::optional<int64_t>>> ReadEndOffsets(std::vector<TopicPartition> partitions) {
    const metadata::ImagePtr image = metadata_.Current();
    std::map<NodeId, std::vector<size_t>> by_leader;
    for (size_t i = 0; i < partitions.size(); ++i) {
      const metadata::TopicImage* topic = image->topics.Find(partitions[i].topic);
      const auto* partition = topic == nullptr ? nullptr : topic->Partition(partitions[i].partition);
      if (partition != nullptr && partition->leader != kNoNode) by_leader[partition->leader].push_back(i);
    }
    std::vector<std::optional<int64_t>> ends(partitions.size());
    for (const auto& entry : by_leader) {
      std::vector<TopicPartition> led;
      for (const size_t i : entry.second) led.push_back(std::move(partitions[i]));
      const std::vector<std::optional<LogBounds>> bounds = co_await ReadBounds(entry.first, std::move(led));
      for (size_t i = 0; i < bounds.size(); ++i) {
        if (bounds[i]) ends[entry.second[i]] = bounds[i]->end;
      }
    }
    co_return ends;
  }

  env::Task<std::vector<kafka::LogHistory>> ReadTopicHistories(TopicId id) {
    const metadata::ImagePtr image = metadata_.Current();
    const metadata::TopicImage* topic = image->topics.Find(id);
    if (topic == nullptr) co_return std::vector<kafka::LogHistory>();
    std::map<NodeId, std::vector<TopicPartition>> by_leader;
    for (const auto& [index, partition] : topic->partitions)
      by_leader[partition.leader].push_back({topic->name, index});
    std::vector<kafka::LogHistory> logs(static_cast<size_t>(topic->partition_count()));
    for (const auto& entry : by_leader) {
      const std::vector<std::optional<LogBounds>> bounds = co_await ReadBounds(entry.first, entry.second);
      const int64_t sent_ms = env_.clock.WallTimeMs();
      const std::vector<std::optional<std::string>> encoded =
          co_await ReadHistories(entry.first, entry.second);
      for (size_t i = 0; i < entry.second.size(); ++i) {
        auto history =
            kafka::PartitionHistory::ParseResponse(encoded[i].value_or(""), sent_ms, env_.clock.WallTimeMs());
        if (!bounds[i] || !history) co_return std::vector<kafka::LogHistory>();
        logs[static_cast<size_t>(entry.second[i].partition.value())] = {bounds[i]->start,
                                                                        *std::move(history)};
      }
    }
    co_return logs;
  }

  void Stop() {
    stopped_ = true;
    for (const auto& [id, peer] : peers_) peer.client->Close();
    peers_.clear();
  }

 private:
  struct Peer {
    std::string address;
    BrokerEpoch epoch{-1};
    std::shared_ptr<kafka::client::ClusterClient> client;
  };

  // Returns nothing if the address of `leader` is unknown, or after Stop().
  std::optional<kafka::lag::RemoteLogReader> RemoteReader(NodeId leader) {
    const metadata::ImagePtr image = metadata_.Current();
    const std::optional<env::Endpoint> endpoint =
        metadata::EndpointOf(*image, leader, config_.listeners.inter_broker_listener);
    if (stopped_ || !endpoint) return std::nullopt;
    Peer& peer = peers_[leader];
    // An idle connection to an earlier process may never respond, even if the host name is the same.
    const BrokerEpoch epoch = image->cluster.Broker(leader)->epoch;
    if (peer.client == nullptr || peer.epoch != epoch || peer.address != env::ToString(*endpoint)) {
      peer.epoch = epoch;
      kafka::client::ClusterClientOptions options;
      options.connection.client_id = kafka::kMonitorClientId;
      options.connection.connect_timeout = options.connection.request_timeout = kLagRequestTimeout;
      options.max_backoff = kLagReconnectPause;
      peer.address = env::ToString(*endpoint);
      peer.client = std::make_shared<kafka::client::ClusterClient>(
          env_.transport, *env_.executors.front(), std::vector{*endpoint}, std::move(options));
    }
    return kafka::lag::RemoteLogReader(peer.client);
  }

  env::Env& env_;
  const BrokerConfig& config_;
  const metadata::MetadataCache& metadata_;
  const replica::PartitionRegistry& partitions_;
  std::map<NodeId, Peer> peers_;
  bool stopped_ = false;
};

GroupLagMonitor::GroupLagMonitor(env::Env& env, const BrokerConfig& config,
                                 const metadata::MetadataCache& metadata,
                                 const replica::PartitionRegistry& partitions,
                                 share::SharePersister* share_persister)
    : env_(env),
      reader_(std::make_shared<Reader>(env, config, metadata, partitions)),
      meter_(env.clock),
      due_(env.clock.Now() + kMinLagPause) {
  if (share_persister != nullptr) share_progress_.emplace(*share_persister);
}

env::Task<GroupLagMonitor::Snapshot> GroupLagMonitor::Measure(metadata::ImagePtr image,
                                                              std::vector<kafka::lag::ConsumerGroup> groups) {
  return env::RunOn(*env_.executors.front(), MeasureOnFirstExecutor(std::move(image), std::move(groups)));
}

env::Task<GroupLagMonitor::Snapshot> GroupLagMonitor::MeasureOnFirstExecutor(
    metadata::ImagePtr image, std::vector<kafka::lag::ConsumerGroup> groups) {
  if (std::exchange(measuring_, true)) {
    const auto waiter = waiters_.emplace_back(std::make_shared<env::OneShot<Snapshot>>());
    const std::optional<Snapshot> shared = co_await waiter->WaitForever();
    co_return *shared;
  }
  if (share_progress_) co_await share_progress_->Fill(image, &groups, kLagMeasurementTimeout);
  std::vector<kafka::lag::TopicLeaders> topics = ConsumedTopics(*image, groups);
  const Snapshot lag =
      co_await meter_.Measure(reader_, std::move(topics), std::move(groups), kLagMeasurementTimeout);
  measuring_ = false;
  due_ = env_.clock.Now() + PauseAfterMeasurement(*lag);
  for (const auto& waiter : std::exchange(waiters_, {})) waiter->Set(lag);
  co_return lag;
}

absl::Duration GroupLagMonitor::TimeUntilDue() const {
  return std::max(due_ - env_.clock.Now(), absl::ZeroDuration());
}

env::Task<std::vector<std::optional<int64_t>>> GroupLagMonitor::ReadEndOffsets(
    std::vector<TopicPartition> partitions) {
  return env::RunOn(*env_.executors.front(), reader_->ReadEndOffsets(std::move(partitions)));
}

env::Task<std::vector<kafka::LogHistory>> GroupLagMonitor::ReadHistories(TopicId topic) {
  return env::RunOn(*env_.executors.front(), reader_->ReadTopicHistories(topic));
}

void GroupLagMonitor::Stop() { reader_->Stop(); }

}  // namespace dohle::server
