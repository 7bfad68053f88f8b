#include "operator/metering/cluster_meter.h"

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/for_each_bounded.h"
#include "lib/http/http_client.h"
#include "operator/reconcile/topic/consumer_lag.h"

namespace dohle {
namespace {

constexpr size_t kMaxPageBytes = size_t{32} << 20;
constexpr size_t kConcurrentPages = 8;
constexpr int kMeasurementsToAwaitCoordinators = 12;
constexpr absl::Duration kScrapeTimeout = absl::Seconds(3);
constexpr absl::Duration kLeaderTimeout = absl::Seconds(3);

}  // namespace

env::Task<void> ClusterMeter::Measure(std::shared_ptr<kafka::client::ClusterClient> client,
                                      std::vector<env::Endpoint> metrics_pages) {
  Status status = MakeStatus(StatusCode::kUnavailable, "no broker is reachable");
  if (client != nullptr) {
    status = co_await RefreshTopicsAndGroups(client.get());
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
  if (topics.empty()) metrics_pages.clear();

  std::vector<kafka::lag::ConsumerGroup> groups = groups_.groups();
  std::shared_ptr<kafka::lag::LogReader> reader = std::make_shared<kafka::lag::RemoteLogReader>(client);
  const int64_t began_ms = env_.clock.WallTimeMs();
  std::vector<Page> pages;
  auto read_page = [&](size_t i) { return ReadPage(metrics_pages[i], &pages); };
  co_await env::ForEachBounded(metrics_pages.size(), kConcurrentPages, read_page);

  std::vector<reconcile::BrokerCounters> counters;
  for (Page& page : pages) {
    counters.push_back(std::move(page.counters));
    // Only the coordinator knows when a group has joined.
    for (kafka::lag::ConsumerGroup& group : groups) {
      const auto found = page.info.start_offsets.find(group.id);
      if (found != page.info.start_offsets.end()) group.start_offsets = std::move(found->second);
    }
  }
  const auto lag =
      co_await lag_meter_.Measure(std::move(reader), std::move(topics), std::move(groups), kLeaderTimeout);
  results_.lag = lag;
  results_.reachable = client != nullptr;
  results_.pages_read = !pages.empty();
  if (!results_.groups_known) {
    results_.groups_known = status.ok() || ++measurements_ >= kMeasurementsToAwaitCoordinators;
  }
  results_.largest_lags = reconcile::LargestLags(*lag);
  results_.throughput.Add(began_ms, lag->topics, std::move(counters));
  if (client != nullptr) co_await ReadStoredBytes(client.get());
}

env::Task<Status> ClusterMeter::RefreshTopicsAndGroups(kafka::client::ClusterClient* client) {
  Status status = co_await groups_.Refresh(client);
  kafka::client::Admin admin(*client);
  const StatusOr<std::vector<kafka::client::TopicDescription>> listed = co_await admin.ListTopics();
  if (!listed.ok()) co_return listed.status();
  StringSet consumed;
  for (const kafka::lag::ConsumerGroup& group : groups_.groups()) {
    for (const auto& [topic, offsets] : group.topics) consumed.insert(topic);
  }
  topics_.emplace();
  for (const kafka::client::TopicDescription& topic : *listed) {
    std::vector<NodeId> leaders;
    for (const kafka::client::PartitionDescription& partition : topic.partitions)
      leaders.push_back(partition.leader);
    if (topic.name == "__consumer_offsets" && std::ranges::count(leaders, kNoNode) > 0) {
      status.Update(MakeStatus(StatusCode::kUnavailable, "some groups have no coordinator"));
    }
    if (!topic.internal || consumed.contains(topic.name))
      topics_->push_back({topic.name, topic.id, std::move(leaders)});
  }
  co_return status;
}

env::Task<void> ClusterMeter::ReadPage(env::Endpoint endpoint, std::vector<Page>* pages) {
  Page page;
  reconcile::TopicBytesReader reader(&page.counters.topics, &page.info);
  http::HttpGetOptions options;
  options.timeout = kScrapeTimeout;
  options.max_body_bytes = kMaxPageBytes;
  // The page of a broker with thousands of topics has several megabytes, so it is parsed as it arrives.
  options.on_body = [&reader](std::string_view piece) { reader.Feed(piece); };
  const StatusOr<http::HttpClientResponse> response =
      co_await http::HttpGet(env_.transport, executor_, endpoint, "/metrics", options);
  if (!response.ok() || response->status != 200) co_return;
  reader.Finish();
  page.counters.address = ToString(endpoint);
  page.counters.start_time_ms = page.info.start_time_ms;
  pages->push_back(std::move(page));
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
