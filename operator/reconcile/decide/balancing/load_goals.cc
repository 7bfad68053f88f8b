#include "operator/reconcile/decide/balancing/load_goals.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "lib/base/check.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"

namespace dohle::reconcile {
namespace {

using Mobility = PlacedPartition::Mobility;

// A move is worthwhile only if it reduces the imbalance by at least this fraction of the bytes that it
// copies. Both amounts are measured as fractions of the mean load of a broker.
constexpr double kGainPerCost = 0.05;
constexpr double kMinGain = 1e-7;
// The weight of a broker's utilization, which only breaks ties.
constexpr double kUtilizationWeight = 1e-3;
// The search normally converges much earlier. This limit bounds the planning time.
constexpr int kMaxRounds = 20;

class ReplicaMoves {
 public:
  ReplicaMoves(const LoadBands& bands, const Leadership& leadership, Placement& placement)
      : bands_(bands), leadership_(leadership), placement_(placement) {
    mean_bytes_ = bands_.Total(Load::kBytes) / std::max(bands_.Total(Load::kReplicas), 1.0);
  }

  void BalanceReplicas() {
    for (int round = 0; round < kMaxRounds; ++round) {
      const int64_t before = placement_.changes();
      for (const Load load : {Load::kBytes, Load::kBytesWritten, Load::kReplicas}) {
        ListPartitions();
        for (const BrokerIndex b : BrokersByLoad(load)) ShedLoad(b, load);
        FillUnderloaded(load);
      }
      SpreadTopics();
      if (placement_.changes() == before) return;
    }
  }

  void BalanceLeadersByMoves() {
    leaders_ = true;
    for (int round = 0; round < kMaxRounds; ++round) {
      const int64_t before = placement_.changes();
      ListPartitions();
      for (const BrokerIndex b : BrokersByLoad(Load::kLeaders)) ShedLoad(b, Load::kLeaders);
      if (placement_.changes() == before) return;
    }
  }

 private:
  struct Candidate {
    double score;
    uint32_t partition;
  };
  double LoadAt(BrokerIndex b, Load load) const { return placement_.brokers()[b].load[Of(load)]; }
  // Returns how far a broker's load is above its fair share. The result is negative below the share.
  double LoadAboveShare(BrokerIndex b, Load load) const {
    return LoadAt(b, load) - bands_.BandOf(load, b).share;
  }

  // Builds an index of the partitions on each broker. Later moves are only reflected in the next round.
  void ListPartitions() {
    for (std::vector<uint32_t>& partitions : listed_) partitions.clear();
    listed_.resize(placement_.brokers().size());
    for (uint32_t p = 0; p < placement_.partitions().size(); ++p) {
      for (const BrokerIndex b : placement_.partition(p).assignment) listed_[b].push_back(p);
    }
  }

  // Returns the usable brokers, starting with the one that is furthest above its share.
  std::vector<BrokerIndex> BrokersByLoad(Load load) const {
    std::vector<BrokerIndex> brokers = placement_.usable();
    std::ranges::stable_sort(brokers, std::greater(), [&](BrokerIndex b) { return LoadAboveShare(b, load); });
    return brokers;
  }

  size_t PositionOf(uint32_t p, BrokerIndex b) const {
    const BrokerList& assignment = placement_.partition(p).assignment;
    return static_cast<size_t>(std::find(assignment.begin(), assignment.end(), b) - assignment.begin());
  }

  bool CanReturn(uint32_t p) const {
    const BrokerList& held = placement_.held(p);
    const BrokerList& assignment = placement_.partition(p).assignment;
    return std::any_of(held.begin(), held.end(), [&](BrokerIndex b) { return !Contains(assignment, b); });
  }

  // Returns the movable partitions on a broker, starting with those that shed the most load per copied byte.
  const std::vector<Candidate>& CandidatesOn(BrokerIndex b, Load load) {
    candidates_.clear();
    for (const uint32_t p : listed_[b]) {
      const PlacedPartition& partition = placement_.partition(p);
      if (partition.mobility == Mobility::kPinned) continue;
      const size_t position = PositionOf(p, b);
      if (position == partition.assignment.size() || (leaders_ && position != 0)) continue;
      const double amount = placement_.LoadOf(p, position)[Of(load)];
      if (amount <= 0) continue;
      const bool returns = CanReturn(p);
      if (partition.mobility == Mobility::kReturnOnly && !returns) continue;
      const bool free = returns || !placement_.Holds(p, b);
      candidates_.push_back({amount / ((free ? 0 : partition.bytes) + mean_bytes_ / 8 + 1), p});
    }
    std::sort(candidates_.begin(), candidates_.end(), [](const Candidate& x, const Candidate& y) {
      return x.score != y.score ? x.score > y.score : x.partition < y.partition;
    });
    return candidates_;
  }

  // Returns true if broker `to` is below its limit for replicas of the topic of `p`. Moves to such brokers
  // are tried first. Otherwise a new broker would receive all replicas of a few topics, and only swaps could
  // spread them again.
  bool HasRoom(BrokerIndex to, uint32_t p) const {
    const uint32_t topic = placement_.partition(p).topic;
    const Placement::TopicCount* counts = placement_.CountsOf(topic);
    return counts == nullptr || counts[to].replicas < bands_.MaxReplicas(topic, to);
  }

  // Moves replicas off a broker until its load is no longer above its band.
  void ShedLoad(BrokerIndex from, Load load) {
    const LoadBand& band = bands_.BandOf(load, from);
    for (const bool spread : {true, false}) {
      if (LoadAt(from, load) <= band.upper) return;
      for (const Candidate& candidate : CandidatesOn(from, load)) {
        if (LoadAt(from, load) <= band.upper) return;
        const size_t position = PositionOf(candidate.partition, from);
        const double amount = placement_.LoadOf(candidate.partition, position)[Of(load)];
        MoveToBest(candidate.partition, position, [&](BrokerIndex to) {
          // In the first pass, the destination must stay within its share, or it would have to shed load in
          // turn.
          if (spread) return LoadAboveShare(to, load) + amount <= 0 && HasRoom(to, candidate.partition);
          return LoadAboveShare(to, load) + amount < LoadAboveShare(from, load);
        });
      }
    }
  }

  // Fills the brokers that are below their bands, taking first from the broker that is furthest above its
  // share.
  void FillUnderloaded(Load load) {
    const auto is_underloaded = [&](BrokerIndex b) { return LoadAt(b, load) < bands_.BandOf(load, b).lower; };
    std::vector<BrokerIndex> idle;
    const auto find_idle = [&] {
      idle = placement_.usable();
      std::erase_if(idle, std::not_fn(is_underloaded));
      return !idle.empty();
    };
    if (!find_idle()) return;
    for (const bool spread : {true, false}) {
      for (const BrokerIndex from : BrokersByLoad(load)) {
        if (LoadAboveShare(from, load) <= 0) break;
        for (const Candidate& candidate : CandidatesOn(from, load)) {
          if (LoadAboveShare(from, load) <= 0) break;
          const uint32_t p = candidate.partition;
          const auto accepts = [&](BrokerIndex to) {
            return is_underloaded(to) && (!spread || HasRoom(to, p));
          };
          if (MoveToBest(p, PositionOf(p, from), accepts, &idle) && !find_idle()) return;
        }
      }
    }
  }

  void SpreadTopics() {
    for (uint32_t t = 0; t < placement_.topics().size(); ++t) {
      const Placement::TopicCount* counts = placement_.CountsOf(t);
      if (counts == nullptr) continue;
      const Placement::TopicTotal& topic = placement_.topics()[t];
      for (const BrokerIndex b : placement_.usable()) {
        const double maximum = bands_.MaxReplicas(t, b);
        for (uint32_t p = topic.first;
             p < topic.first + static_cast<uint32_t>(topic.partitions) && counts[b].replicas > maximum; ++p) {
          const PlacedPartition& partition = placement_.partition(p);
          if (partition.mobility == Mobility::kPinned || !Contains(partition.assignment, b)) continue;
          MoveToBest(p, PositionOf(p, b),
                     [&](BrokerIndex to) { return counts[to].replicas < bands_.MaxReplicas(t, to); });
        }
      }
    }
  }

  // Moves a replica to the most profitable broker that `allowed` accepts. Returns true if it moved.
  template <typename Allowed>
  bool MoveToBest(uint32_t p, size_t position, const Allowed& allowed,
                  const std::vector<BrokerIndex>* among = nullptr) {
    const PlacedPartition& partition = placement_.partition(p);
    DOHLE_CHECK(partition.mobility != Mobility::kPinned);
    if (position == partition.assignment.size() ||
        Contains(partition.arrived, partition.assignment[position]))
      return false;
    const int racks = placement_.DistinctRacks(partition.assignment);
    const BrokerIndex from = partition.assignment[position];
    const double departure_gain = bands_.ReplicaGain(placement_, p, from, /*less=*/1);
    const double copy_cost = kGainPerCost * partition.bytes / bands_.Scale(Load::kBytes);
    // A copy that is only planned is free to redirect.
    const int saved_copies = placement_.Holds(p, from) ? 0 : 1;
    std::optional<BrokerIndex> best;
    double maximum = 0;
    for (const BrokerIndex to : among != nullptr ? *among : placement_.usable()) {
      if (!allowed(to) || Contains(partition.assignment, to)) continue;
      const bool held = placement_.Holds(p, to);
      if (!held && partition.mobility == Mobility::kReturnOnly) continue;
      if (!placement_.FitsFrom(from, to, partition.bytes)) continue;
      double gain = departure_gain + bands_.ReplicaGain(placement_, p, to, /*less=*/-1);
      if (leaders_ && gain < -1e-12) continue;
      if (leaders_) gain = bands_.LeaderGain(placement_, from, to);
      const double net_gain = gain - ((held ? 0 : 1) - saved_copies) * copy_cost;
      if (net_gain < kMinGain || (best && net_gain <= maximum)) continue;
      const double value =
          net_gain - kUtilizationWeight * bands_.Utilization(placement_, partition.topic, to);
      if ((best && value <= maximum) || !KeepsRacks(p, position, to, racks)) continue;
      if (position == 0 && !leadership_.Allows({p, to})) continue;
      best = to;
      maximum = value;
    }
    if (best) placement_.Move(p, position, *best, MoveReason::kLoad);
    DOHLE_CHECK(placement_.DistinctRacks(partition.assignment) >= racks);
    return best.has_value();
  }

  bool KeepsRacks(uint32_t p, size_t position, BrokerIndex to, int racks) const {
    const PlacedPartition& partition = placement_.partition(p);
    if (placement_.brokers()[to].rack == placement_.brokers()[partition.assignment[position]].rack)
      return true;
    BrokerList assignment = partition.assignment;
    assignment[position] = to;
    return placement_.DistinctRacks(assignment) >= racks;
  }

  const LoadBands& bands_;
  const Leadership& leadership_;
  Placement& placement_;
  bool leaders_ = false;
  double mean_bytes_ = 0;
  std::vector<std::vector<uint32_t>> listed_;  // Indexed by broker.
  std::vector<Candidate> candidates_;
};

using Gain = double (LoadBands::*)(const Placement&, BrokerIndex, BrokerIndex) const;

// Repeatedly gives each partition its best leader, until nothing improves or `enough` returns true.
void ChooseLeaders(const LoadBands& bands, const Leadership& leadership, Placement& placement, Gain gain_of,
                   absl::FunctionRef<bool()> enough) {
  for (int round = 0; round < kMaxRounds; ++round) {
    const int64_t before = placement.changes();
    for (uint32_t p = 0; p < placement.partitions().size(); ++p) {
      const PlacedPartition& partition = placement.partition(p);
      if (partition.mobility != Mobility::kMovable) continue;
      size_t best = 0;
      double maximum = kMinGain;
      for (size_t position = 1; position < partition.assignment.size(); ++position) {
        if (!placement.brokers()[partition.assignment[position]].usable) continue;
        const double gain =
            (bands.*gain_of)(placement, partition.assignment[0], partition.assignment[position]);
        if (gain <= maximum || !leadership.Allows({p, partition.assignment[position]})) continue;
        maximum = gain;
        best = position;
      }
      if (best != 0) placement.Prefer(p, best, MoveReason::kLeaders);
    }
    if (placement.changes() == before || enough()) return;
  }
}

}  // namespace

void BalanceReplicas(const LoadBands& bands, const Leadership& leadership, Placement& placement) {
  ReplicaMoves(bands, leadership, placement).BalanceReplicas();
}

void BalanceLeaders(const LoadBands& bands, const Leadership& leadership, Placement& placement) {
  const auto enough = [&] { return !bands.LeadersOutsideBands(placement); };
  for (int round = 0; round < kMaxRounds; ++round) {
    const int64_t before = placement.changes();
    ChooseLeaders(bands, leadership, placement, &LoadBands::LeaderGain, enough);
    if (enough()) return;
    // No single transfer helps any more, because the brokers that could give or take a leader are at the edge
    // of their bands. Move those closer to the mean, which makes further transfers possible.
    ChooseLeaders(bands, leadership, placement, &LoadBands::EvenLeaderGain, enough);
    if (enough() || placement.changes() == before) return;
  }
}

void BalanceLeadersByMoves(const LoadBands& bands, const Leadership& leadership, Placement& placement) {
  ReplicaMoves(bands, leadership, placement).BalanceLeadersByMoves();
}

}  // namespace dohle::reconcile
