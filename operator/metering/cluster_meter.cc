#include "operator/metering/cluster_meter.h"

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/kafka/lag/cluster_lag.h"
#include "operator/reconcile/controllers/topic/consumer_lag.h"

namespace dohle {
namespace {

constexpr int kMeasurementsToAwaitCoordinators = 12;
constexpr absl::Duration kLeaderTimeout = absl::Seconds(3);

void AddWithheldPartitions(const reconcile::BrokerPage& page,
                           std::vector<kafka::lag::ConsumerGroup>& groups) {
  StringMap<kafka::lag::TopicOffsets> by_group;
  for (const auto& [name, order] : page.key_orders) {
    for (const auto& [key, parent] : order.withheld) by_group[key.second][name][key.first] = parent;
  }
  for (kafka::lag::ConsumerGroup& group : groups) {
    if (const auto found = by_group.find(group.id); found != by_group.end()) group.withheld = found->second;
  }
}

// Returns the memory of three snapshots. A single offset of a group causes a lag in every partition of its topic.
size_t BytesOfLags(const std::vector<kafka::lag::TopicLeaders>& topics,
                   const std::vector<kafka::lag::ConsumerGroup>& groups) {
  StringMap<size_t> partitions;
  for (const kafka::lag::TopicLeaders& topic : topics) {
    size_t& count = partitions[topic.topic];
    count = std::max(count, topic.leaders.size());
  }
  size_t bytes = 0;
  for (const kafka::lag::ConsumerGroup& group : groups) {
    bytes += sizeof(kafka::lag::GroupJudge);
    for (const auto& entry : group.topics) {
      const auto topic = partitions.find(entry.first);
      if (topic != partitions.end())
        bytes += group.id.size() + topic->second * (sizeof(kafka::lag::PartitionLag) +
                                                    kafka::lag::ProgressHistory::kBytesPerPartition);
    }
  }
  return 3 * bytes;
}

}  // namespace

env::Task<void> ClusterMeter::Measure(std::shared_ptr<kafka::client::ClusterClient> client,
                                      reconcile::SampleRef sample,
                                      std::function<Status(size_t bytes)> admit) {
  Status status = UnavailableError("no broker is reachable");
  if (client != nullptr) {
    status = co_await groups_.RefreshWithTopics(client.get(), &topics_);
  } else {
    groups_.MarkStale();
    results_.stored_bytes.clear();
  }
  if (!status.ok()) log::Debug("operator", "The measurement of lag is incomplete: {}", Message(status));
  results_.complete = status.ok();
  if (!topics_) co_return;
  std::vector<kafka::lag::TopicLeaders> topics = *topics_;
  if (client == nullptr) {
    for (kafka::lag::TopicLeaders& topic : topics) topic.leaders.assign(topic.leaders.size(), kNoNode);
  }

  std::vector<kafka::lag::ConsumerGroup> groups = groups_.groups();
  const bool admitted = admit(BytesOfLags(topics, groups)).ok();
  if (!admitted) groups.clear();
  std::shared_ptr<kafka::lag::LogReader> reader = std::make_shared<kafka::lag::RemoteLogReader>(client);
  kafka::lag::ReportedVerdicts verdicts;
  if (client != nullptr) verdicts = co_await kafka::lag::AskCoordinators(client.get(), &groups, nullptr);
  const int64_t began_ms = clock_.WallTimeMs();
  for (const auto& [host, broker] : sample->brokers) {
    // Only the coordinator knows when a group has joined.
    for (kafka::lag::ConsumerGroup& group : groups) {
      const auto found = broker.page->start_offsets.find(group.id);
      if (found != broker.page->start_offsets.end()) group.start_offsets = found->second;
    }
    AddWithheldPartitions(*broker.page, groups);
  }
  auto lag =
      co_await lag_meter_.Measure(std::move(reader), std::move(topics), std::move(groups), kLeaderTimeout);
  lag = kafka::lag::WithVerdicts(std::move(lag), verdicts);
  measured_at_ = clock_.Now();
  results_.expired = false;
  results_.lag = lag;
  results_.reachable = client != nullptr;
  results_.pages_read = !sample->brokers.empty();
  ++measurements_;
  if (status.ok() || measurements_ >= kMeasurementsToAwaitCoordinators) results_.groups_known = true;
  if (!admitted) results_.complete = results_.groups_known = false;
  results_.largest_lags = reconcile::LargestLags(*lag);
  results_.throughput.Add(began_ms, lag->topics, *sample);
  results_.tiered_bytes.clear();
  for (const kafka::lag::TopicBounds& topic : lag->topics) {
    const reconcile::TieredSizes sizes = sample->TieredSizesOf(topic.topic, topic.partitions.size());
    if (sizes.remote && sizes.backlog)
      results_.tiered_bytes[topic.topic] = {api::Observed(*sizes.remote), api::Observed(*sizes.backlog)};
  }
  if (client != nullptr) co_await ReadStoredBytes(client.get());
}

void ClusterMeter::ExpireAfter(absl::Duration max_age) {
  if (results_.expired || clock_.Now() - measured_at_ <= max_age) return;
  results_.expired = true;
  results_.reachable = results_.pages_read = false;
  for (auto& entry : results_.largest_lags) entry.second.reset();
}

env::Task<void> ClusterMeter::ReadStoredBytes(kafka::client::ClusterClient* client) {
  kafka::client::Admin admin(*client);
  const kafka::client::LogDirs dirs = co_await admin.DescribeLogDirs();
  results_.stored_bytes.clear();
  if (!dirs.status.ok()) co_return;
  for (const auto& dir : dirs.dirs) {
    for (const auto& replica : dir.replicas) results_.stored_bytes[replica.topic] += replica.bytes;
  }
}

}  // namespace dohle
