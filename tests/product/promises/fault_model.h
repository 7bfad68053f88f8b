// Applies the fault model of docs/durability.md to a simulated Cluster. The injected faults alone determine the tier,
// and the tier determines what the checker may excuse. The outcome of a scenario never does.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/product/placement.h"
#include "tests/product/world.h"

namespace dohle::product::promises {

// The values are ordered from the strongest promise to the weakest.
enum class Tier {
  kFirst,  // Nothing may be lost, and the Cluster must recover without an administrator.
  // Too many replicas have lost their power. The records that were not flushed belong to the second tier, and
  // everything else to the first.
  kUnflushed,
  kSecond,  // Nothing may be destroyed or hidden, but the Cluster may need its administrator.
};
// Returns "first", "unflushed" or "second".
std::string_view NameOf(Tier tier);

// A fault that destroys bytes.
struct Damage {
  FaultKind kind = FaultKind::kEmptyDisk;
  // The nodes and the names of their logs that the fault hits, including the metadata log.
  std::set<std::pair<NodeId, std::string>> logs = {};
  Placement placement = {};  // The placement at the time of the fault.
};

// Returns the tier of a Cluster that has suffered `damages` since it was last fully repaired. The function is pure.
Tier TierOf(std::span<const Damage> damages);

// Returns a partition that is writable, but would refuse writes without the broker `id`, or nothing. The brokers in
// `stopping` do not count as in sync. A partition is ignored if it cannot spare any of its replicas, because its brokers
// could never be restarted otherwise. The function is pure.
std::optional<std::string> FindPartitionThatNeeds(NodeId id, const Placement& placement,
                                                  const std::set<NodeId>& stopping);

// Returns a partition that has a leader, but too few in-sync replicas for writes with acks=all. The function is pure.
std::optional<std::string> FindUnwritablePartition(const Placement& placement);

// Returns the node of a name such as "main-broker-2" or "data-main-2".
NodeId NodeOfName(std::string_view name);

// Follows the faults and the placement of the Cluster "main". It fails the scenario if the operator stops a broker
// without which a partition cannot stay writable, even while a fault is in effect.
class FaultModel {
 public:
  // `world` must outlive this object, which must live as long as the simulation runs.
  explicit FaultModel(World& world) : world_(world) {}

  // Begins to observe the Cluster. Later calls do nothing.
  void Start();
  // Returns the tier that the Cluster would have after `fault`.
  Tier TierAfter(const Fault& fault);
  // These methods enclose each injection. `has_occurred` is false if the fault has found no target.
  void BeforeFault(const Fault& fault) { pending_ = DamageOf(fault); }
  void AfterFault(bool has_occurred);
  // Forgets the damage that a healthy Cluster has certainly repaired.
  void OnHealthy();
  // Returns true if the damage since then has reached the metadata of half of the voters.
  bool has_lost_quorum() const;

  // Returns the placement, which is at most a second old.
  const Placement& placement() const { return placement_; }
  Tier tier() const { return TierOf(damages_); }
  // Returns the weakest tier that the scenario has had so far.
  Tier weakest_tier() const { return weakest_tier_; }
  // Returns true if the volume of a crashed broker has moved to another Node. It is intact, but the broker finds the same
  // evidence as after a power cut, so the Cluster may report a possible loss.
  bool looks_like_power_cut() const { return looks_like_power_cut_; }

 private:
  struct Stop {
    absl::Duration time;
    NodeId id;
  };

  // Updates and returns the newest placement that any node has known.
  const Placement& CurrentPlacement();
  std::optional<Damage> DamageOf(const Fault& fault);
  void OnOperatorDeletesPod(const k8s::ObjectName& name);
  void OnPodScheduled(const std::string& pod, const std::string& node);

  World& world_;
  bool started_ = false;
  std::string cluster_id_;
  Placement placement_;
  std::deque<Placement> recent_placements_;  // It has one entry for each of the last seconds.
  std::vector<Stop> stops_;
  std::optional<Damage> pending_;
  std::vector<Damage> damages_;
  Tier weakest_tier_ = Tier::kFirst;
  std::map<std::string, std::string> nodes_;  // The last Node of each Pod.
  bool looks_like_power_cut_ = false;
};

}  // namespace dohle::product::promises
