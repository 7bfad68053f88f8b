#include "operator/reconcile/balancing/broker_traffic.h"

#include <algorithm>
#include <utility>

#include "lib/env/for_each_bounded.h"
#include "lib/http/http_client.h"
#include "operator/api/cluster.h"
#include "operator/reconcile/common/resync_interval.h"
#include "operator/reconcile/kafka/topology_queries.h"

namespace dohle::reconcile {
namespace {

constexpr size_t kTrafficPagesInFlight = 8;
// The reconcile waits for the pages, so a broker that hangs must not hold it up for long.
constexpr absl::Duration kTrafficPageTimeout = absl::Seconds(2);

env::Task<StatusOr<TrafficPage>> ReadTrafficPage(env::Transport* transport, env::Executor* executor,
                                                 std::string pod_ip) {
  const env::Endpoint endpoint{std::move(pod_ip), static_cast<uint16_t>(api::kMetricsPort)};
  TrafficPageReader reader;
  http::HttpGetOptions options;
  options.timeout = kTrafficPageTimeout;
  options.max_body_bytes = size_t{32} << 20;
  options.on_body = [&reader](std::string_view piece) { reader.Feed(piece); };
  const StatusOr<http::HttpClientResponse> page =
      co_await http::HttpGet(*transport, *executor, endpoint, "/metrics", options);
  if (!page.ok()) co_return page.status();
  if (page->status != 200)
    co_return MakeStatus(StatusCode::kUnavailable, "the metrics page returned HTTP status {}", page->status);
  co_return reader.Finish();
}

}  // namespace

TrafficFetcher MakeHttpTrafficFetcher(env::Transport& transport, env::Executor& executor) {
  return [&transport, &executor](std::string pod_ip) {
    return ReadTrafficPage(&transport, &executor, std::move(pod_ip));
  };
}

env::Task<void> BrokerTraffic::Measure(k8s::ObjectName name, std::vector<PodState> pods, Topology* topology) {
  if (!fetch_) co_return;
  std::shared_ptr<Cluster>& entry = clusters_[name];
  const bool first = entry == nullptr || entry->id != topology->cluster_id;
  if (first) {
    entry = std::make_shared<Cluster>();
    entry->id = topology->cluster_id;
  }
  const std::shared_ptr<Cluster> cluster = entry;
  if (first || clock_.Now() >= cluster->due) {
    const absl::Duration interval = ResyncInterval(kTrafficSampleInterval, topology->partitions.size());
    cluster->due = clock_.Now() + (first ? kFirstTrafficSampleInterval : interval);
    std::erase_if(pods, [&](const PodState& pod) {
      const BrokerInfo* broker = FindBroker(*topology, pod.id);
      return !pod.ready || broker == nullptr || broker->fenced;
    });
    std::erase_if(cluster->readings, [&](const auto& reading) {
      return std::none_of(pods.begin(), pods.end(),
                          [&](const PodState& pod) { return pod.uid == reading.first; });
    });
    const auto read = [&](size_t i) { return Read(pods[i], cluster); };
    co_await env::ForEachBounded(pods.size(), kTrafficPagesInFlight, read);
    cluster->history.AddRound(*topology, std::exchange(cluster->samples, {}));
  }
  cluster->history.Fill(topology);
}

env::Task<void> BrokerTraffic::Read(PodState pod, std::shared_ptr<Cluster> cluster) {
  // The broker reads its counters when the request arrives, however long the page then takes to transfer.
  const env::MonotonicTime now = clock_.Now();
  StatusOr<TrafficPage> page = co_await fetch_(pod.pod_ip);
  if (!page.ok()) co_return;
  const auto [last, first] = cluster->readings.try_emplace(pod.uid);
  if (!first) {
    const double seconds = absl::ToDoubleSeconds(now - last->second.time);
    for (TrafficSample& sample : TrafficBetween(last->second.page, *page, seconds))
      cluster->samples.push_back(std::move(sample));
  }
  last->second = {now, *std::move(page)};
}

}  // namespace dohle::reconcile
