#include "operator/reconcile/controllers/scalers/broker_forecast.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "operator/api/quantity.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"
#include "operator/reconcile/decide/balancing/replication_throttle.h"

namespace dohle::reconcile::autoscaling {
namespace {

constexpr double kMinKnownTraffic = 0.9;

double BytesOf(const ClientTraffic& traffic) {
  return traffic.in_bytes_per_second + traffic.out_bytes_per_second;
}

double TotalBytes(const std::vector<TrafficSample>& traffic) {
  double total = 0;
  for (const TrafficSample& sample : traffic) total += BytesOf(sample.traffic);
  return total;
}

// Copies `traffic` into the partitions of `topology`, and caps each partition at `max_bytes` per second.
// Returns the total traffic of the partitions that exist in `topology`, without the cap.
double SetTraffic(const std::vector<TrafficSample>& traffic, double max_bytes, Topology& topology) {
  std::map<std::pair<std::string_view, int32_t>, ClientTraffic> by_name;
  for (const TrafficSample& sample : traffic) by_name[{sample.topic, sample.partition}] = sample.traffic;
  double found_bytes = 0;
  for (PartitionInfo& partition : topology.partitions) {
    const auto found = by_name.find({topology.topics[partition.topic].name, partition.index});
    if (found == by_name.end() || BytesOf(found->second) <= 0) continue;
    found_bytes += BytesOf(found->second);
    const double scale = std::min(max_bytes / BytesOf(found->second), 1.0);
    partition.steady_traffic = {scale * found->second.in_bytes_per_second,
                                scale * found->second.out_bytes_per_second};
  }
  return found_bytes;
}

// Adds the missing brokers to `topology`, and returns the goals for `brokers` brokers.
BalanceGoals Resize(Topology& topology, int32_t brokers) {
  std::map<std::string, std::vector<NodeId>> racks;
  for (BrokerInfo& broker : topology.brokers) {
    racks[broker.rack].push_back(broker.id);
    // Predict the state in which all brokers are running. Disk space is left out, because the autoscaler
    // estimates it separately.
    broker.fenced = broker.cordoned = broker.silent = false;
    broker.disk_bytes = broker.disk_free_bytes = -1;
    broker.log_dirs.clear();
  }
  const auto size = [](const auto& rack) { return rack.second.size(); };
  BalanceGoals goals;
  while (std::ssize(topology.brokers) < brokers) {
    auto& [rack, ids] = *std::ranges::min_element(racks, {}, size);
    ids.emplace_back(topology.brokers.back().id.value() + 1);
    topology.brokers.push_back({.id = ids.back(), .rack = rack});
  }
  while (std::ssize(topology.brokers) - std::ssize(goals.drained) > brokers) {
    std::vector<NodeId>& ids = std::ranges::max_element(racks, {}, size)->second;
    goals.drained.push_back(ids.back());
    ids.pop_back();
  }
  return goals;
}

}  // namespace

std::vector<PartitionShare> BusiestPartitions(const std::vector<TrafficSample>& traffic) {
  const double total = TotalBytes(traffic);
  if (total <= 0) return {};
  std::vector<TrafficSample> busiest(std::min<size_t>(traffic.size(), api::kMaxBrokers));
  const auto bytes = [](const TrafficSample& sample) { return BytesOf(sample.traffic); };
  std::ranges::partial_sort_copy(traffic, busiest, std::greater(), bytes, bytes);
  std::vector<PartitionShare> shares;
  for (const TrafficSample& sample : busiest)
    shares.push_back({absl::StrCat(sample.topic, "-", sample.partition), bytes(sample) / total});
  return shares;
}

std::optional<double> PredictBusiestShare(Topology topology, const std::vector<TrafficSample>& traffic,
                                          const api::Balance& balance, int32_t brokers, double max_share) {
  const double total = TotalBytes(traffic);
  if (total <= 0 || topology.brokers.empty()) return std::nullopt;
  if (SetTraffic(traffic, max_share * total, topology) < kMinKnownTraffic * total) return std::nullopt;
  BalanceGoals goals = Resize(topology, brokers);
  goals.load = balance.mode != api::BalanceMode::kDisabled;
  goals.tolerance = balance.tolerance_percent / 100.0;
  const BalancePlan plan = MakeBalancePlan(topology, goals);
  if (goals.load && !plan.load_wait_reason.empty()) return std::nullopt;

  for (const BalanceMove& move : plan.moves) topology.partitions[move.partition].replicas = move.to;
  std::map<NodeId, double> led_bytes;
  double busiest = 0;
  for (const PartitionInfo& partition : topology.partitions) {
    if (partition.replicas.empty()) continue;
    busiest = std::max(busiest, led_bytes[partition.replicas.front()] += BytesOf(partition.steady_traffic));
  }
  return busiest / total;
}

int64_t MoveMs(const Topology& topology, const api::Balance& balance, double busiest_bytes_per_second) {
  constexpr double kMaxCopySeconds = 1e6;
  double bytes = 0;
  for (const PartitionInfo& partition : topology.partitions)
    bytes += static_cast<double>(partition.bytes) * partition.replication_factor();
  const int64_t network = api::ParseQuantity(balance.network_bytes_per_second).value_or(0);
  const int64_t throttle = ThrottleRate({.bytes_per_second = api::ParseQuantity(balance.throttle).value_or(0),
                                         .broker_bytes_per_second = network,
                                         .busiest_bytes_per_second = busiest_bytes_per_second});
  const int64_t rate = balance.throttle == api::kNoThrottle ? network : throttle;
  if (rate <= 0) return kBrokerStartMs;
  const double seconds = bytes / static_cast<double>(topology.brokers.size() + 1) / static_cast<double>(rate);
  return kBrokerStartMs + static_cast<int64_t>(1000 * std::min(seconds, kMaxCopySeconds));
}

}  // namespace dohle::reconcile::autoscaling
