#include "operator/reconcile/decide/balancing/replication_throttle.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <set>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_split.h"
#include "lib/base/byte_size_text.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

constexpr const char* kRates[] = {kLeaderThrottle, kFollowerThrottle};
constexpr const char* kReplicas[] = {"leader.replication.throttled.replicas", kThrottledReplicas};

// The fraction of the unused capacity that copies may use. The rest is headroom for bursts.
constexpr double kSpareCapacityFraction = 0.8;
// The throttle is at least this fraction of the client load, even on a saturated network.
constexpr double kMinLoadFraction = 0.2;
// The throttle is at least this multiple of the produce rate, so that a new replica can catch up.
constexpr double kMinThrottleToProduceRatio = 2;
// The throttle is only updated if it would change by at least this fraction.
constexpr double kMinRelativeChange = 0.25;

// An automatic throttle is never lower than this, so that every copy finishes.
constexpr int64_t kMinThrottleBytesPerSecond = 1 << 20;

// A broker that lacks less data than this is not throttled, because it would finish copying before a throttle
// could take effect.
constexpr int64_t kMinRefillBytes = 256 << 20;

bool IsThrottled(const Topology& topology, const std::string& topic) {
  if (!topology.throttled_topics) return false;
  const auto throttled = topology.throttled_topics->find(topic);
  return throttled != topology.throttled_topics->end() &&
         (throttled->second == "*" || IsOperatorList(throttled->second));
}

void SetThrottledReplicas(const std::string& topic, const std::optional<std::string>& value,
                          AlterConfigs& changes) {
  for (const char* key : kReplicas)
    changes.changes.push_back({AlterConfigs::Kind::kTopic, topic, key, value});
}

// A list of throttled replicas. It ignores the entries that a configuration value has no room for.
class ThrottledList {
 public:
  void Add(int32_t partition, NodeId broker) {
    constexpr size_t kMaxListBytes = 30'000;  // A value has at most 32,767 bytes.
    if (text_.size() > kMaxListBytes) return;
    const auto [entry, added] = entries_.insert(fmt::format("{}:{}", partition, broker.value()));
    if (added) text_ += "," + *entry;
  }
  bool IsPartOf(const std::string& list) const {
    const std::set<std::string> present = absl::StrSplit(list, ',');
    return std::ranges::includes(present, entries_);
  }
  const std::string& text() const { return text_; }

 private:
  std::set<std::string> entries_;
  std::string text_{kOperatorListMarker};
};

// Returns true if a list of another tool leaves one of the new replicas of `partition` unthrottled.
bool EscapesThrottle(const PartitionInfo& partition, const std::string& list) {
  if (partition.adding.empty() || list == "*" || IsOperatorList(list)) return false;
  const std::set<std::string> entries = absl::StrSplit(list, ',');
  return std::ranges::any_of(partition.adding, [&](NodeId id) {
    return !entries.contains(fmt::format("{}:{}", partition.index, id.value()));
  });
}

struct NetworkLoad {
  double in = 0, out = 0;
};
using BrokerLoads = absl::flat_hash_map<NodeId, NetworkLoad>;

double Busiest(const BrokerLoads& brokers) {
  double busiest = 0;
  for (const auto& [id, broker] : brokers) busiest = std::max({busiest, broker.in, broker.out});
  return busiest;
}

int64_t RoundToTwoDigits(double value) {
  const double unit = std::pow(10, std::max(0.0, std::floor(std::log10(std::max(value, 1.0))) - 1));
  return static_cast<int64_t>(std::floor(value / unit) * unit);
}

}  // namespace

int64_t ThrottleRate(const ThrottleGoals& goals) {
  if (goals.bytes_per_second > 0) return goals.bytes_per_second;
  if (goals.broker_bytes_per_second <= 0) return 0;
  const double load = goals.busiest_bytes_per_second;
  const double spare =
      std::max({kSpareCapacityFraction * (static_cast<double>(goals.broker_bytes_per_second) - load),
                kMinLoadFraction * load, kMinThrottleToProduceRatio * goals.copied_bytes_per_second});
  const int64_t rate = std::max(kMinThrottleBytesPerSecond, RoundToTwoDigits(spare));
  const auto set = static_cast<double>(goals.set_bytes_per_second);
  const bool near = std::abs(static_cast<double>(rate) - set) < kMinRelativeChange * set;
  return near ? goals.set_bytes_per_second : rate;
}

double MaxBrokerTraffic(const Topology& topology) {
  BrokerLoads brokers;
  for (const PartitionInfo& partition : topology.partitions) {
    const auto [in, out] = partition.recent_traffic;
    const auto settled = static_cast<double>(partition.replication_factor());
    for (const NodeId id : partition.replicas) {
      if (!Has(partition.adding, id)) brokers[id].in += in;
    }
    brokers[partition.leader].out += out + std::max(settled - 1, 0.0) * in;
  }
  return Busiest(brokers);
}

double MaxCopiedProduceRate(const Topology& topology) {
  BrokerLoads brokers;
  for (const PartitionInfo& partition : topology.partitions) {
    const double in = partition.recent_traffic.in_bytes_per_second;
    for (const NodeId id : partition.adding) {
      brokers[id].in += in;
      brokers[partition.leader].out += in;
    }
  }
  return Busiest(brokers);
}

std::map<std::string, std::string> ThrottleConfigs(int64_t bytes_per_second) {
  std::map<std::string, std::string> configs;
  if (bytes_per_second <= 0) return configs;
  for (const char* key : kRates) configs[key] = std::to_string(bytes_per_second);
  return configs;
}

int64_t ThrottleOf(const std::map<std::string, std::string>& configs) {
  for (const char* key : kRates) {
    const auto it = configs.find(key);
    if (it == configs.end()) continue;
    int64_t rate = 0;
    std::from_chars(it->second.data(), it->second.data() + it->second.size(), rate);
    return std::max<int64_t>(rate, 1);
  }
  return 0;
}

std::set<std::string> CopiedTopics(const Topology& topology) {
  std::set<std::string> copied;
  for (const PartitionInfo& partition : topology.partitions) {
    if (!partition.adding.empty()) copied.insert(topology.topics[partition.topic].name);
  }
  return copied;
}

std::set<std::string> RefilledTopics(const Topology& topology) {
  absl::flat_hash_map<NodeId, int64_t> wanted;
  for (const PartitionInfo& partition : topology.partitions) {
    for (const NodeId id : partition.replicas) {
      if (!Has(partition.adding, id)) wanted[id] += partition.bytes;
    }
  }
  absl::flat_hash_map<NodeId, bool> refilled;  // Only unfenced brokers have an entry.
  for (const BrokerInfo& broker : topology.brokers) {
    if (broker.fenced || broker.log_dirs.empty()) continue;
    const int64_t missing_bytes = wanted[broker.id] - (broker.bytes - broker.droppable_bytes);
    refilled[broker.id] = missing_bytes > kMinRefillBytes && missing_bytes > wanted[broker.id] / 2;
  }
  std::set<std::string> topics;
  for (const PartitionInfo& partition : topology.partitions) {
    const std::string& topic = topology.topics[partition.topic].name;
    const bool already_throttled = IsThrottled(topology, topic);
    for (const NodeId id : partition.replicas) {
      const auto broker = refilled.find(id);
      if (broker == refilled.end() || Has(partition.in_sync, id) || Has(partition.adding, id)) continue;
      if (broker->second || already_throttled) topics.insert(topic);
    }
  }
  return topics;
}

AlterConfigs ThrottleTopics(const Topology& topology, const std::set<std::string>& copied) {
  AlterConfigs changes;
  if (!topology.throttled_topics) return changes;
  for (const TopicInfo& topic : topology.topics) {
    if (!copied.contains(topic.name)) continue;
    const auto present = topology.throttled_topics->find(topic.name);
    if (present == topology.throttled_topics->end() || IsOperatorList(present->second))
      SetThrottledReplicas(topic.name, "*", changes);
  }
  for (const auto& [topic, replicas] : *topology.throttled_topics) {
    if (IsThrottled(topology, topic) && !copied.contains(topic))
      SetThrottledReplicas(topic, std::nullopt, changes);
  }
  return changes;
}

AlterConfigs ThrottleListedReplicas(const Topology& topology, const std::set<std::string>& copied,
                                    const std::set<std::string>& upcoming) {
  AlterConfigs changes;
  if (!topology.throttled_topics) return changes;
  std::map<std::string, ThrottledList> lists;
  // Add the replicas that are being copied first, so that they fit even if a list reaches its size limit.
  for (const bool in_progress : {true, false}) {
    for (const PartitionInfo& partition : topology.partitions) {
      const std::string& topic = topology.topics[partition.topic].name;
      const bool lags = !partition.adding.empty() || partition.in_sync.size() < partition.replicas.size();
      if (in_progress && lags && (copied.contains(topic) || upcoming.contains(topic))) {
        for (const NodeId id : partition.replicas) lists[topic].Add(partition.index, id);
      } else if (!in_progress && upcoming.contains(topic)) {
        for (const BrokerInfo& broker : topology.brokers) lists[topic].Add(partition.index, broker.id);
      }
    }
  }
  for (const auto& [topic, list] : lists) {
    const auto present = topology.throttled_topics->find(topic);
    if (present == topology.throttled_topics->end() ||
        (IsOperatorList(present->second) && !list.IsPartOf(present->second)))
      SetThrottledReplicas(topic, list.text(), changes);
  }
  for (const auto& [topic, replicas] : *topology.throttled_topics) {
    if (IsOperatorList(replicas) && !lists.contains(topic))
      SetThrottledReplicas(topic, std::nullopt, changes);
  }
  return changes;
}

ForeignThrottles FindForeignThrottles(const Topology& topology, bool foreign_default) {
  ForeignThrottles found;
  if (!topology.throttled_topics) return found;
  bool throttled = false;
  std::string escaping;
  for (const PartitionInfo& partition : topology.partitions) {
    if (partition.in_sync.size() >= partition.replicas.size()) continue;
    const auto list = topology.throttled_topics->find(topology.topics[partition.topic].name);
    if (list == topology.throttled_topics->end()) continue;
    throttled = throttled || !partition.adding.empty() || IsThrottled(topology, list->first);
    if (escaping.empty() && EscapesThrottle(partition, list->second)) escaping = list->first;
  }
  if (!throttled) return found;
  std::vector<std::string> causes;
  if (foreign_default && topology.broker_defaults) {
    found.lowest_rate = ThrottleOf(*topology.broker_defaults);
    causes.push_back(
        fmt::format("The cluster-wide leader.replication.throttled.rate or "
                    "follower.replication.throttled.rate is {}/s, and `dohle cluster config unset` "
                    "removes it.",
                    BytesText(static_cast<double>(found.lowest_rate))));
  }
  if (!topology.broker_throttles.empty()) {
    const auto& [broker, rate] = *std::ranges::min_element(
        topology.broker_throttles, [](const auto& a, const auto& b) { return a.second < b.second; });
    if (found.lowest_rate == 0 || rate < found.lowest_rate) found.lowest_rate = std::max<int64_t>(rate, 1);
    causes.push_back(fmt::format("A separate rate is set on {}, and the lowest is {}/s on broker {}.",
                                 CountText(topology.broker_throttles.size(), "broker"),
                                 BytesText(static_cast<double>(rate)), broker.value()));
  }
  if (!escaping.empty()) {
    causes.push_back(
        fmt::format("Topic {} has a list of throttled replicas that omits the new replicas.", escaping));
  }
  if (!topology.broker_throttles.empty() || !escaping.empty())
    causes.push_back("If no manual reassignment needs that, run `dohle cluster throttle off`.");
  if (!causes.empty()) {
    found.warning =
        fmt::format("A throttle that the operator has not set overrides spec.balance.throttle. {}",
                    fmt::join(causes, " "));
  }
  return found;
}

}  // namespace dohle::reconcile
