#include "operator/reconcile/decide/balancing/hard_goals.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/decide/balancing/load_bands.h"

namespace dohle::reconcile {
namespace {

// The limit for the usage of a destination disk. kBelowLimit stops at kDiskLimit. kAllowNearlyFull prefers
// disks below that limit, but may fill a disk until only MinFreeBytes() bytes remain.
enum class DiskPolicy : uint8_t { kBelowLimit, kAllowNearlyFull };

class HardGoals {
 public:
  HardGoals(const Topology& topology, const BalanceGoals& goals, Placement& placement,
            std::vector<BalanceBlock>& blocks)
      : topology_(topology),
        goals_(goals),
        placement_(placement),
        blocks_(blocks),
        bands_(placement, goals, goals.tolerance) {}

  void Satisfy() {
    if (goals_.temporary_drain) {
      DrainBrokers(true);
      DrainBrokers(false);
      return ReportUnplaced();
    }
    for (uint32_t p = 0; p < placement_.partitions().size(); ++p) SatisfyReplicationFactor(p);
    ReportTooFewBrokers();
    if (goals_.only_factors) return ReportUnplaced();
    bands_ = LoadBands(placement_, goals_, goals_.tolerance);
    DrainBrokers(true);
    DrainBrokers(false);
    for (uint32_t p = 0; p < placement_.partitions().size() && AllRacksKnown(); ++p) SpreadOverRacks(p);
    for (const BrokerIndex b : placement_.usable()) RelieveDisk(b);
    ReportUnplaced();
  }

 private:
  template <typename... Args>
  void Block(MoveReason reason, fmt::format_string<Args...> format, Args&&... args) {
    blocks_.push_back({reason, fmt::format(format, std::forward<Args>(args)...)});
  }
  const PlacedPartition& At(uint32_t p) const { return placement_.partition(p); }
  const PlacedBroker& Broker(BrokerIndex b) const { return placement_.brokers()[b]; }
  std::string NameOf(uint32_t p) const { return reconcile::NameOf(topology_, topology_.partitions[p]); }
  size_t Usable() const { return placement_.usable().size(); }
  // A broker that has not registered yet may add a rack, which would change the best placement.
  bool AllRacksKnown() const { return placement_.first_unregistered() == kNoNode; }
  int RacksToKeep(uint32_t p, size_t replicas) const {
    return std::min(placement_.DistinctRacks(At(p).assignment), WantedRacks(replicas));
  }

  // Returns by how much an additional follower of `p` would push broker `to` outside its load bands.
  double AddedImbalance(uint32_t p, BrokerIndex to) const {
    const Loads amounts = placement_.LoadOf(p, 1);
    double violations = 0;
    for (const Load load : {Load::kReplicas, Load::kBytes, Load::kBytesWritten}) {
      const double current_load = Broker(to).load[Of(load)];
      const LoadBand& band = bands_.BandOf(load, to);
      violations += band.Excess(current_load + amounts[Of(load)]) - band.Excess(current_load);
    }
    return violations;
  }

  // Returns the number of racks over which a partition with `replicas` replicas should be spread.
  int WantedRacks(size_t replicas) const { return std::min(static_cast<int>(replicas), placement_.racks()); }

  // Returns the best broker for the replica at position `position` of partition `p`, or nullopt if no broker
  // qualifies. A position one past the end asks for an additional replica.
  //
  // The broker must be usable, running and not cordoned. It must have enough disk space and leave the partition
  // in at least `min_racks` racks. Among such brokers, the criteria in order of priority are rack diversity,
  // staying below kDiskLimit, already holding the data, leading the fewest partitions of the topic (only for a
  // partition with one replica), and the effect on the load. A broker that is already in the assignment is
  // never returned.
  std::optional<BrokerIndex> FindBroker(uint32_t p, size_t position, int min_racks,
                                        DiskPolicy disk = DiskPolicy::kBelowLimit) const {
    const PlacedPartition& partition = placement_.partition(p);
    DOHLE_CHECK(position <= partition.assignment.size());
    BrokerList assignment = partition.assignment;
    if (position == assignment.size()) assignment.push_back(0);
    const int wanted = WantedRacks(assignment.size());
    // The only replica of a partition is also its leader. It goes where the topic has the fewest leaders,
    // because spreading the leaders later would copy it again.
    const Placement::TopicCount* counts =
        assignment.size() == 1 ? placement_.CountsOf(partition.topic) : nullptr;
    // The ranking criteria in order of priority. Smaller is better.
    using PlacementCost = std::tuple<int, int, int, int, double, double>;
    std::optional<BrokerIndex> best;
    PlacementCost best_cost;
    for (const BrokerIndex b : placement_.usable()) {
      if (Broker(b).down || Broker(b).cordoned || Contains(partition.assignment, b)) continue;
      const bool held = placement_.Holds(p, b);
      const bool spare = placement_.Fits(b, partition.bytes);
      if (!spare && (disk == DiskPolicy::kBelowLimit || !placement_.FitsWithMinFree(b, partition.bytes)))
        continue;
      assignment[position] = b;
      const int racks = placement_.DistinctRacks(assignment);
      if (racks < min_racks) continue;
      // Round the values, so that the order of floating-point additions cannot change the choice.
      const double violations = std::round(AddedImbalance(p, b) * 1e6);
      const double busy = std::round(bands_.Utilization(placement_, partition.topic, b) * 1e6);
      const int leaders = counts == nullptr ? 0 : counts[b].leaders;
      const PlacementCost cost = {
          std::max(0, wanted - racks), spare ? 0 : 1, held ? 0 : 1, leaders, violations, busy};
      if (best && cost >= best_cost) continue;
      best = b;
      best_cost = cost;
    }
    return best;
  }

  void SatisfyReplicationFactor(uint32_t p) {
    const uint32_t topic = At(p).topic;
    const auto it = goals_.replication_factors.find(topology_.topics[topic].name);
    if (it == goals_.replication_factors.end() || it->second < 1) return;
    const auto wanted = static_cast<size_t>(it->second);
    if (At(p).assignment.size() != wanted && topology_.partitions[p].leader == kNoNode)
      return unchangeable_.push_back(p);
    while (At(p).assignment.size() > wanted) DropReplica(p);
    if (At(p).assignment.size() < wanted && wanted > Usable()) {
      too_few_brokers_[wanted].push_back(topic);
      return;
    }
    while (At(p).assignment.size() < wanted) {
      const auto to = FindBroker(p, At(p).assignment.size(), 0, DiskPolicy::kAllowNearlyFull);
      if (!to) return unplaced_[MoveReason::kReplicationFactor].push_back(p);
      BrokerList assignment = At(p).assignment;
      assignment.push_back(*to);
      placement_.SetAssignment(p, assignment, MoveReason::kReplicationFactor);
    }
    DOHLE_CHECK(At(p).assignment.size() == wanted);
  }

  // Removes the most dispensable replica. It prefers replicas that are out of sync, and then followers.
  void DropReplica(uint32_t p) {
    const BrokerList& assignment = At(p).assignment;
    DOHLE_CHECK(assignment.size() > 1);
    const PartitionInfo& partition = topology_.partitions[p];
    BrokerList kept;
    std::tuple<bool, bool, bool, int, bool, double> best_rank_to_drop;
    for (size_t i = 0; i < assignment.size(); ++i) {
      const PlacedBroker& broker = Broker(assignment[i]);
      BrokerList rest = assignment;
      rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(i));
      const std::tuple dispensable(!Has(partition.in_sync, broker.id) || broker.down,
                                   broker.id != partition.leader, !broker.usable,
                                   std::min(placement_.DistinctRacks(rest), WantedRacks(rest.size())), i != 0,
                                   bands_.Utilization(placement_, At(p).topic, assignment[i]));
      if (i != 0 && dispensable <= best_rank_to_drop) continue;
      best_rank_to_drop = dispensable;
      kept = rest;
    }
    const auto in_sync = [&](BrokerIndex b) {
      return Has(partition.in_sync, Broker(b).id) && !Broker(b).down;
    };
    DOHLE_CHECK(std::ranges::any_of(kept, in_sync) || std::ranges::none_of(assignment, in_sync));
    placement_.SetAssignment(p, kept, MoveReason::kReplicationFactor);
  }

  // If `down` is true, drains the brokers that are down, as far as possible. Otherwise, drains the running
  // brokers either completely or not at all. A temporary drain always goes as far as possible.
  void DrainBrokers(bool down) {
    const auto is_drain_source = [&](BrokerIndex b) { return Broker(b).drained && Broker(b).down == down; };
    std::vector<uint32_t> held;
    for (uint32_t p = 0; p < placement_.partitions().size(); ++p) {
      if (std::ranges::any_of(At(p).assignment, is_drain_source)) held.push_back(p);
    }
    if (held.empty()) return;
    // Place large partitions first, while there is still room for them.
    std::ranges::stable_sort(held, std::greater(), [&](uint32_t p) { return At(p).bytes; });
    std::optional<Placement> untouched;
    if (!down && !goals_.temporary_drain) untouched = placement_;
    bool refused = false;
    for (const uint32_t p : held) {
      for (size_t position = 0; position < At(p).assignment.size(); ++position) {
        if (is_drain_source(At(p).assignment[position])) refused |= !Evacuate(p, position);
      }
      DOHLE_CHECK(refused || goals_.temporary_drain || topology_.partitions[p].leader == kNoNode ||
                  std::ranges::none_of(At(p).assignment, is_drain_source));
    }
    if (untouched && refused) placement_ = *std::move(untouched);
  }

  bool HasFreeBroker(uint32_t p, size_t position, int min_racks) const {
    BrokerList moved = At(p).assignment;
    return std::ranges::any_of(placement_.usable(), [&](BrokerIndex b) {
      moved[position] = b;
      return !Broker(b).down && !Broker(b).cordoned && !Contains(At(p).assignment, b) &&
             placement_.DistinctRacks(moved) >= min_racks;
    });
  }

  // Moves one replica off a drained broker. Returns false if that replica prevents the drain.
  bool Evacuate(uint32_t p, size_t position) {
    const size_t replicas = At(p).assignment.size();
    int min_racks = goals_.temporary_drain ? 0 : RacksToKeep(p, replicas);
    if (goals_.temporary_drain && topology_.keeps_racks)
      min_racks = placement_.DistinctRacks(At(p).assignment);
    if (goals_.temporary_drain && !HasFreeBroker(p, position, min_racks)) return true;
    if (!goals_.temporary_drain && replicas > Usable()) {
      too_few_for_drain_[replicas].push_back(At(p).topic);
      return false;
    }
    if (topology_.partitions[p].leader == kNoNode) {
      leaderless_.push_back(p);
      return true;
    }
    const auto to = FindBroker(p, position, min_racks, DiskPolicy::kAllowNearlyFull);
    if (!to) {
      unplaced_[MoveReason::kDrain].push_back(p);
      return false;
    }
    placement_.Move(p, position, *to, MoveReason::kDrain);
    DOHLE_CHECK(placement_.DistinctRacks(At(p).assignment) >= min_racks);
    return true;
  }

  void SpreadOverRacks(uint32_t p) {
    if (topology_.partitions[p].leader == kNoNode) return;
    for (;;) {
      const BrokerList& assignment = At(p).assignment;
      const int racks = placement_.DistinctRacks(assignment);
      if (racks >= WantedRacks(assignment.size())) return;
      bool moved = false;
      for (size_t position = assignment.size(); position-- > 0 && !moved;) {
        const auto rack_of = [&](BrokerIndex b) { return Broker(b).rack; };
        if (std::ranges::count(assignment, rack_of(assignment[position]), rack_of) < 2) continue;
        const auto to = FindBroker(p, position, racks + 1);
        if (!to) continue;
        placement_.Move(p, position, *to, MoveReason::kRacks);
        DOHLE_CHECK(placement_.DistinctRacks(At(p).assignment) > racks);
        moved = true;
      }
      if (!moved) return unplaced_[MoveReason::kRacks].push_back(p);
    }
  }

  void RelieveDisk(BrokerIndex b) {
    if (placement_.Fits(b, 0)) return;
    std::vector<uint32_t> held;
    for (uint32_t p = 0; p < placement_.partitions().size(); ++p) {
      const bool leads = topology_.partitions[p].leader != kNoNode;
      if (leads && At(p).bytes > 0 && Contains(At(p).assignment, b)) held.push_back(p);
    }
    std::ranges::stable_sort(held, std::greater(), [&](uint32_t p) { return At(p).bytes; });
    for (const uint32_t p : held) {
      if (placement_.Fits(b, 0)) return;
      const BrokerList& assignment = At(p).assignment;
      const auto position = static_cast<size_t>(std::ranges::find(assignment, b) - assignment.begin());
      const auto to = FindBroker(p, position, RacksToKeep(p, assignment.size()));
      if (to) placement_.Move(p, position, *to, MoveReason::kDiskSpace);
    }
    if (placement_.Fits(b, 0)) return;
    Block(MoveReason::kDiskSpace,
          "the disk of broker {} is more than {:.0f} % full, and no other broker has room for its replicas; "
          "add a broker or enlarge the volumes",
          Broker(b).id.value(), kDiskLimit * 100);
  }

  // Returns "topic x needs 4 replicas". Of several topics, only the first is named.
  std::string RequiredReplicasText(std::vector<uint32_t> topics, size_t replicas) const {
    std::sort(topics.begin(), topics.end());
    topics.erase(std::unique(topics.begin(), topics.end()), topics.end());
    const std::string& first = topology_.topics[topics.front()].name;
    if (topics.size() == 1) return fmt::format("topic {} needs {}", first, CountText(replicas, "replica"));
    return fmt::format("topic {} and {} need {}", first, CountText(topics.size() - 1, "other topic"),
                       CountText(replicas, "replica"));
  }

  // Returns "partition x-0" or "partition x-0 and 4 other partitions".
  std::string PartitionsText(const std::vector<uint32_t>& partitions) const {
    const std::string first = "partition " + NameOf(partitions.front());
    if (partitions.size() == 1) return first;
    return fmt::format("{} and {}", first, CountText(partitions.size() - 1, "other partition"));
  }

  void ReportTooFewBrokers() {
    for (const auto& [replicas, topics] : too_few_brokers_) {
      Block(MoveReason::kReplicationFactor,
            "{}, but the cluster has only {}; add brokers or lower the replication factor",
            RequiredReplicasText(topics, replicas), CountText(Usable(), "broker"));
    }
  }

  void ReportUnplaced() {
    for (const auto& [replicas, topics] : too_few_for_drain_) {
      Block(MoveReason::kDrain,
            "{}, but only {} would remain; keep more brokers or lower the replication factor",
            RequiredReplicasText(topics, replicas), CountText(Usable(), "broker"));
    }
    if (!leaderless_.empty()) {
      Block(MoveReason::kDrain,
            "there is no leader to copy {} from; start a broker that has an in-sync replica",
            PartitionsText(leaderless_));
    }
    if (!unchangeable_.empty()) {
      Block(MoveReason::kReplicationFactor,
            "the replication factor of {} cannot change until a leader is elected",
            PartitionsText(unchangeable_));
    }
    for (const auto& [reason, partitions] : unplaced_) {
      Block(reason, "no available broker{} has room for a replica of {}; add a broker or enlarge the volumes",
            placement_.racks() > 1 ? " in a suitable rack" : "", PartitionsText(partitions));
    }
  }

  const Topology& topology_;
  const BalanceGoals& goals_;
  Placement& placement_;
  std::vector<BalanceBlock>& blocks_;
  LoadBands bands_;
  // The affected topics, keyed by the number of replicas that they need.
  std::map<size_t, std::vector<uint32_t>> too_few_brokers_, too_few_for_drain_;
  std::vector<uint32_t> leaderless_, unchangeable_;
  std::map<MoveReason, std::vector<uint32_t>> unplaced_;
};

}  // namespace

void SatisfyHardGoals(const Topology& topology, const BalanceGoals& goals, Placement& placement,
                      std::vector<BalanceBlock>& blocks) {
  HardGoals(topology, goals, placement, blocks).Satisfy();
}

}  // namespace dohle::reconcile
