#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "operator/api/decode.h"
#include "operator/k8s/object.h"
#include "operator/resources/names.h"
#include "tests/product/checks.h"
#include "tests/product/cluster/commands.h"
#include "tests/product/cluster/inspector.h"

namespace dohle::product {
namespace {

// The responses of an inspection can be outdated, and the operator needs time to notice a change.
constexpr int64_t kZoneRulePatienceMs = 20'000;

// Returns the zone of the Node of each node that has a scheduled Pod.
std::map<NodeId, std::string> PhysicalZones(const World& world) {
  std::map<NodeId, std::string> zones;
  for (const Object& pod : world.List("Pod")) {
    const std::string node = k8s::FindString(*pod, "spec.nodeName");
    if (NodeIdOf(*pod) != kNoNode && !node.empty())
      zones[NodeIdOf(*pod)] = fmt::format("zone-{}", static_cast<char>('a' + (node.back() - '0') % 3));
  }
  return zones;
}

// The list stays in effect when the spec omits it.
std::vector<std::string> ZonesInEffect(const k8s::Json& cluster) {
  const bool stated = k8s::Find(cluster, "spec.rack.zones") != nullptr;
  std::vector<std::string> zones;
  for (const k8s::Json& zone :
       k8s::FindList(cluster, stated ? "spec.rack.zones" : "status.effective.rack.zones"))
    zones.push_back(zone.get<std::string>());
  return zones;
}

// Requires that the listed zones have all nodes of each role, and differ by at most one of them.
Status CheckEvenZones(const World& world) {
  const Object cluster = world.Get("Cluster", "main");
  const std::vector<std::string> listed = cluster ? ZonesInEffect(*cluster) : std::vector<std::string>();
  for (const bool controllers : {false, true}) {
    std::map<std::string, int> sizes;
    for (const std::string& zone : listed) sizes[zone] = 0;
    int nodes = 0, most = 0, fewest = INT32_MAX;
    for (const auto& [id, zone] : PhysicalZones(world)) {
      if (resources::IsDedicated(id.value()) == controllers) ++sizes[zone];
    }
    std::string text;
    for (const auto& [zone, size] : sizes) {
      nodes += size;
      most = std::max(most, size);
      fewest = std::min(fewest, size);
      text += fmt::format(" {}={}", zone, size);
    }
    // The only controller cannot move.
    if (listed.empty() || (controllers && nodes <= 1)) continue;
    if (sizes.size() > listed.size() || most > fewest + 1)
      return FailedPreconditionError("the {} are spread as{}", controllers ? "controllers" : "brokers", text);
  }
  return OkStatus();
}

Status CheckBrokersByZone(const World& world, const Step& step) {
  if (step.words[0] == "even") return CheckEvenZones(world);
  int sizes[3] = {};
  for (const auto& [id, zone] : PhysicalZones(world))
    sizes[zone.back() - 'a'] += resources::IsDedicated(id.value()) ? 0 : 1;
  return Compare(fmt::format("{},{},{}", sizes[0], sizes[1], sizes[2]), "==", step.words[0]);
}

class ZoneGuard {
 public:
  explicit ZoneGuard(World& world) : world_(world), inspector_(world) {}

  void Start() {
    clock_ = &world_.ClientEnv("inspector").clock;
    inspector_.Poll([this](const Inspection& now) { OnInspection(now); });
  }

 private:
  struct Spread {
    size_t replicas = 0, zones = 0;
  };

  void OnInspection(const Inspection& now);
  void JudgeSpread(const Inspection& now);
  void JudgeOutage(const Inspection& now, const api::ClusterStatus& status);
  void JudgeClaims(const Inspection& now, const api::ClusterStatus& status);
  // Fails the scenario if every inspection has found `problem` since long before the time `known_ms`.
  void Suspect(const std::string& problem, int64_t known_ms) {
    const int64_t since_ms = earlier_.contains(problem) ? earlier_.at(problem) : now_ms_;
    suspicions_[problem] = since_ms;
    if (known_ms - since_ms >= kZoneRulePatienceMs) world_.Fail(problem);
  }

  World& world_;
  Inspector inspector_;
  const env::Clock* clock_ = nullptr;
  int64_t now_ms_ = 0;
  int64_t heartbeat_ms_ = 0, heartbeat_seen_ms_ = 0;
  std::map<std::string, int64_t> suspicions_, earlier_;
  std::string uid_;
  std::vector<std::string> listed_;
  std::map<NodeId, std::string> zones_;  // The zone in which each node was last seen.
  std::set<NodeId> fenced_;
  std::map<std::string, Spread> spreads_;
  std::map<std::string, int64_t> down_since_ms_;
  size_t seen_events_ = 0;
};

void ZoneGuard::OnInspection(const Inspection& now) {
  const Object cluster = world_.Get("Cluster", "main");
  if (cluster == nullptr) return;
  const int64_t previous_ms = std::exchange(now_ms_, clock_->WallTimeMs());
  earlier_ = std::exchange(suspicions_, {});
  // Anything may have happened between two inspections that are far apart.
  if (now_ms_ - previous_ms > 5000) {
    earlier_.clear();
    down_since_ms_.clear();
  }
  listed_ = ZonesInEffect(*cluster);
  const std::string uid = k8s::FindString(*cluster, "metadata.uid");
  if (std::exchange(uid_, uid) != uid || listed_.empty()) spreads_.clear();
  for (const auto& [id, zone] : PhysicalZones(world_)) zones_[id] = zone;
  fenced_.clear();
  for (const kafka::client::BrokerDescription& broker : now.cluster.brokers) {
    if (broker.fenced) fenced_.insert(broker.id);
    if (!broker.fenced && !broker.rack.empty() && broker.rack != zones_[broker.id])
      Suspect(fmt::format("Broker {} has the rack {}, but runs elsewhere.", broker.id.value(), broker.rack),
              now_ms_);
  }
  const api::ClusterStatus status = api::DecodeClusterStatus(*cluster);
  // The operator's clock may be wrong, so only the change of its heartbeat counts.
  if (std::exchange(heartbeat_ms_, status.heartbeat_ms) != status.heartbeat_ms)
    heartbeat_seen_ms_ = previous_ms;
  JudgeSpread(now);
  JudgeOutage(now, status);
  JudgeClaims(now, status);
}

void ZoneGuard::JudgeSpread(const Inspection& now) {
  for (const kafka::client::TopicDescription& topic : now.topics) {
    for (const kafka::client::PartitionDescription& partition : topic.partitions) {
      const auto is_moved = [&](const kafka::client::OngoingReassignment& move) {
        return move.topic == topic.name && move.partition == partition.index;
      };
      if (topic.name == "__dohle_canary" || std::ranges::any_of(now.moves, is_moved)) continue;
      std::set<std::string> used;
      for (const NodeId id : partition.replicas) used.insert(zones_[id]);
      Spread& spread = spreads_[fmt::format("{}-{}", ToString(topic.id), partition.index)];
      if (spread.replicas != partition.replicas.size()) spread = {partition.replicas.size(), 0};
      if (used.size() >= spread.zones) {
        // While one zone replaces another, a new partition can use both. It cannot keep more zones than are listed.
        spread.zones =
            std::max(spread.zones, listed_.empty() ? used.size() : std::min(used.size(), listed_.size()));
      } else {
        Suspect(fmt::format("{}-{} has gone from {} zones to {}.", topic.name, partition.index, spread.zones,
                            used.size()),
                now_ms_ + kZoneRulePatienceMs - 3000);
      }
    }
  }
}

void ZoneGuard::JudgeOutage(const Inspection& now, const api::ClusterStatus& status) {
  std::map<std::string, int64_t> down;
  for (const NodeId id : fenced_) {
    const std::string& zone = zones_[id];
    if (std::ranges::count(listed_, zone) > 0)
      down[zone] = down_since_ms_.contains(zone) ? down_since_ms_[zone] : now_ms_;
  }
  for (const kafka::client::BrokerDescription& broker : now.cluster.brokers) {
    if (!broker.fenced) down.erase(zones_[broker.id]);
  }
  down_since_ms_ = down;
  const size_t first_event = std::exchange(seen_events_, world_.events().size());
  const api::Condition* progressing = api::FindCondition(status.conditions, "Progressing");
  for (const auto& [zone, since_ms] : down) {
    // An operator that cannot write its status may not have noticed the outage.
    if (now_ms_ - since_ms < kZoneRulePatienceMs || status.heartbeat_ms < since_ms) continue;
    for (size_t i = first_event; i < seen_events_; ++i) {
      if (world_.events()[i].reason == "ScaledIn")
        world_.Fail(fmt::format("The autoscaler has removed a broker while {} was down.", zone));
    }
    if (progressing != nullptr && progressing->reason == "ReplacingVolumes") continue;
    for (const kafka::client::OngoingReassignment& move : now.moves) {
      const auto is_same = [&](const kafka::client::OngoingReassignment& other) {
        return other.topic == move.topic && other.partition == move.partition;
      };
      if (!move.adding.empty() && !move.removing.empty() &&
          std::ranges::none_of(inspector_.polled()->moves, is_same))
        world_.Fail(
            fmt::format("{}-{} has begun to move while {} was down.", move.topic, move.partition, zone));
    }
  }
}

void ZoneGuard::JudgeClaims(const Inspection& now, const api::ClusterStatus& status) {
  int64_t leader_ms = 0;
  for (const kafka::client::QuorumReplica& voter : now.quorum.voters)
    leader_ms = std::max(leader_ms, voter.last_caught_up_ms);
  for (const api::ZoneStatus& zone : status.fault_tolerance.zones) {
    bool partitions = true;
    for (const kafka::client::TopicDescription& topic : now.topics) {
      for (const kafka::client::PartitionDescription& partition : topic.partitions) {
        int64_t left = 0;
        for (const NodeId id : partition.isr)
          left += zones_[id] != zone.name && !fenced_.contains(id) ? 1 : 0;
        const int64_t needed = std::min<int64_t>(now.min_in_sync.at(topic.name),
                                                 std::ssize(now.SettledReplicas(topic.name, partition)));
        if (left < needed && topic.name != "__dohle_canary") partitions = false;
      }
    }
    size_t votes = 0;
    for (const kafka::client::QuorumReplica& voter : now.quorum.voters)
      votes += zones_[voter.id] != zone.name && leader_ms - voter.last_caught_up_ms <= 5000 ? 1 : 0;
    const bool quorum = 2 * votes > now.quorum.voters.size();
    const auto compare = [&](const char* field, const api::Observed<bool>& claim, bool truth) {
      if (claim == api::Observed(!truth))
        Suspect(fmt::format("The status is wrong: {} is {} for {}.", field, !truth, zone.name),
                heartbeat_seen_ms_);
    };
    compare("partitionsSurvive", zone.partitions_survive, partitions);
    compare("quorumSurvives", zone.quorum_survives, quorum);
    compare("survivesLoss", zone.survives_loss, partitions && quorum);
  }
}

}  // namespace

void AddZoneCommands(Script& script) {
  const auto guard = std::make_shared<ZoneGuard>(script.world());
  script.Keep(guard);
  script.AddCommand("guard-zones", 0, [kept = guard.get()](const Step&) {
    kept->Start();
    return OkStatus();
  });
  script.AddCheck("brokers-by-zone", 1,
                  [&script](const Step& step) { return CheckBrokersByZone(script.world(), step); });
}

}  // namespace dohle::product
