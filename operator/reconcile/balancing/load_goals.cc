#include "operator/reconcile/balancing/load_goals.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"

namespace dohle::reconcile {
namespace {

using Freedom = PlacedPartition::Freedom;

// A move must gain at least this fraction of the bytes that it copies. Both are relative to the mean broker.
constexpr double kGainPerCost = 0.05;
constexpr double kLeastGain = 1e-7;
// The weight of a broker's utilization, which only breaks ties.
constexpr double kBusynessWeight = 1e-3;
// The search normally converges much earlier. This limit bounds the planning time.
constexpr int kMostRounds = 20;

class ReplicaMoves {
 public:
  ReplicaMoves(const LoadBands& bands, const Leadership& leadership, Placement& placement)
      : bands_(bands), leadership_(leadership), placement_(placement) {
    mean_bytes_ = bands_.Total(Load::kBytes) / std::max(bands_.Total(Load::kReplicas), 1.0);
  }

  void BalanceReplicas() {
    for (int round = 0; round < kMostRounds; ++round) {
      const int64_t before = placement_.changes();
      for (const Load load : {Load::kBytes, Load::kBytesWritten, Load::kReplicas}) {
        ListPartitions();
        for (const BrokerIndex b : ByLoad(load)) Push(b, load);
        Pull(load);
      }
      SpreadTopics();
      if (placement_.changes() == before) return;
    }
  }

  void BalanceLeadersByMoves() {
    leaders_ = true;
    for (int round = 0; round < kMostRounds; ++round) {
      const int64_t before = placement_.changes();
      ListPartitions();
      for (const BrokerIndex b : ByLoad(Load::kLeaders)) Push(b, Load::kLeaders);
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
  double Over(BrokerIndex b, Load load) const { return LoadAt(b, load) - bands_.BandOf(load, b).share; }

  // Builds an index of the partitions on each broker. Later moves are only reflected in the next round.
  void ListPartitions() {
    const size_t brokers = placement_.brokers().size();
    begins_.assign(brokers + 1, 0);
    for (const PlacedPartition& partition : placement_.partitions()) {
      for (const BrokerIndex b : partition.seats) ++begins_[b + 1];
    }
    for (size_t b = 0; b < brokers; ++b) begins_[b + 1] += begins_[b];
    listed_.resize(begins_[brokers]);
    std::vector<uint32_t> next(begins_.begin(), begins_.end() - 1);
    for (uint32_t p = 0; p < placement_.partitions().size(); ++p) {
      for (const BrokerIndex b : placement_.partition(p).seats) listed_[next[b]++] = p;
    }
  }

  // Returns the usable brokers, starting with the one that is furthest above its share.
  std::vector<BrokerIndex> ByLoad(Load load) const {
    std::vector<BrokerIndex> brokers = placement_.usable();
    std::stable_sort(brokers.begin(), brokers.end(),
                     [&](BrokerIndex a, BrokerIndex b) { return Over(a, load) > Over(b, load); });
    return brokers;
  }

  size_t SeatOf(uint32_t p, BrokerIndex b) const {
    const Seats& seats = placement_.partition(p).seats;
    return static_cast<size_t>(std::find(seats.begin(), seats.end(), b) - seats.begin());
  }

  bool CanReturn(uint32_t p) const {
    const Seats& held = placement_.held(p);
    const Seats& seats = placement_.partition(p).seats;
    return std::any_of(held.begin(), held.end(), [&](BrokerIndex b) { return !Contains(seats, b); });
  }

  // Returns the movable partitions on a broker, starting with those that shed the most load per copied byte.
  const std::vector<Candidate>& CandidatesOn(BrokerIndex b, Load load) {
    candidates_.clear();
    for (size_t i = begins_[b]; i < begins_[b + 1]; ++i) {
      const uint32_t p = listed_[i];
      const PlacedPartition& partition = placement_.partition(p);
      if (partition.freedom == Freedom::kStays) continue;
      const size_t seat = SeatOf(p, b);
      if (seat == partition.seats.size() || (leaders_ && seat != 0)) continue;
      const double amount = placement_.LoadOf(p, seat)[Of(load)];
      if (amount <= 0) continue;
      const bool returns = CanReturn(p);
      if (partition.freedom == Freedom::kReturns && !returns) continue;
      const bool free = returns || !placement_.Holds(p, b);
      candidates_.push_back({amount / ((free ? 0 : partition.bytes) + mean_bytes_ / 8 + 1), p});
    }
    std::sort(candidates_.begin(), candidates_.end(), [](const Candidate& x, const Candidate& y) {
      return x.score != y.score ? x.score > y.score : x.partition < y.partition;
    });
    return candidates_;
  }

  // Returns true if the broker may take another replica of the topic. Such moves are tried first. Otherwise a
  // new broker would receive a few topics entirely, and only swaps could spread them again.
  bool HasRoom(BrokerIndex to, uint32_t p) const {
    const uint32_t topic = placement_.partition(p).topic;
    const Placement::TopicCount* counts = placement_.CountsOf(topic);
    return counts == nullptr || counts[to].replicas < bands_.MostReplicas(topic, to);
  }

  // Moves replicas off a broker until its load is no longer above its band.
  void Push(BrokerIndex from, Load load) {
    const LoadBand& band = bands_.BandOf(load, from);
    for (const bool spread : {true, false}) {
      if (LoadAt(from, load) <= band.upper) return;
      for (const Candidate& candidate : CandidatesOn(from, load)) {
        if (LoadAt(from, load) <= band.upper) return;
        const size_t seat = SeatOf(candidate.partition, from);
        const double amount = placement_.LoadOf(candidate.partition, seat)[Of(load)];
        MoveToBest(candidate.partition, seat, [&](BrokerIndex to) {
          // In the first pass, the destination must stay within its share, or it would have to shed load in
          // turn.
          if (spread) return Over(to, load) + amount <= 0 && HasRoom(to, candidate.partition);
          return Over(to, load) + amount < Over(from, load);
        });
      }
    }
  }

  // Fills the brokers that are below their bands, taking first from the broker that is furthest above its
  // share.
  void Pull(Load load) {
    const auto lacks = [&](BrokerIndex b) { return LoadAt(b, load) < bands_.BandOf(load, b).lower; };
    std::vector<BrokerIndex> idle;
    const auto find_idle = [&] {
      idle.clear();
      for (const BrokerIndex b : placement_.usable()) {
        if (lacks(b)) idle.push_back(b);
      }
      return !idle.empty();
    };
    if (!find_idle()) return;
    for (const bool spread : {true, false}) {
      for (const BrokerIndex from : ByLoad(load)) {
        if (Over(from, load) <= 0) break;
        for (const Candidate& candidate : CandidatesOn(from, load)) {
          if (Over(from, load) <= 0) break;
          const uint32_t p = candidate.partition;
          const auto takes = [&](BrokerIndex to) { return lacks(to) && (!spread || HasRoom(to, p)); };
          if (MoveToBest(p, SeatOf(p, from), takes, &idle) && !find_idle()) return;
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
        const double most = bands_.MostReplicas(t, b);
        for (uint32_t p = topic.first;
             p < topic.first + static_cast<uint32_t>(topic.partitions) && counts[b].replicas > most; ++p) {
          const PlacedPartition& partition = placement_.partition(p);
          if (partition.freedom == Freedom::kStays || !Contains(partition.seats, b)) continue;
          MoveToBest(p, SeatOf(p, b),
                     [&](BrokerIndex to) { return counts[to].replicas < bands_.MostReplicas(t, to); });
        }
      }
    }
  }

  // A replica that may move, with the terms of its profit that do not depend on the destination.
  struct Offer {
    uint32_t partition;
    BrokerIndex from;
    double leaving_gain;
    double copy_cost;
    bool held;  // True if `from` already holds the data. A copy that is only planned is free to redirect.
  };
  Offer OfferOf(uint32_t p, BrokerIndex from) const {
    return {p, from, bands_.LeavingGain(placement_, p, from),
            kGainPerCost * placement_.partition(p).bytes / bands_.Scale(Load::kBytes),
            placement_.Holds(p, from)};
  }

  // Returns the gain of moving the replica to `to`, minus the cost of copying it. The result may be negative.
  double Profit(const Offer& offer, BrokerIndex to, bool held) const {
    const int copies = (held ? 0 : 1) - (offer.held ? 0 : 1);
    const double gain = offer.leaving_gain + bands_.ComingGain(placement_, offer.partition, to);
    if (!leaders_) return gain - copies * offer.copy_cost;
    if (gain < -1e-12) return -1;
    return bands_.LeaderGain(placement_, offer.from, to) - copies * offer.copy_cost;
  }

  // Moves a replica to the most profitable broker that `allowed` accepts. Returns true if it moved.
  template <typename Allowed>
  bool MoveToBest(uint32_t p, size_t seat, const Allowed& allowed,
                  const std::vector<BrokerIndex>* among = nullptr) {
    const PlacedPartition& partition = placement_.partition(p);
    if (Contains(partition.arrived, partition.seats[seat])) return false;
    const int racks = placement_.DistinctRacks(partition.seats);
    const Offer offer = OfferOf(p, partition.seats[seat]);
    std::optional<BrokerIndex> best;
    double most = 0;
    for (const BrokerIndex to : among != nullptr ? *among : placement_.usable()) {
      if (!allowed(to) || Contains(partition.seats, to)) continue;
      const bool held = placement_.Holds(p, to);
      if (!held && partition.freedom == Freedom::kReturns) continue;
      if (!placement_.FitsFrom(offer.from, to, partition.bytes)) continue;
      const double profit = Profit(offer, to, held);
      if (profit < kLeastGain || (best && profit <= most)) continue;
      const double value = profit - kBusynessWeight * bands_.Busyness(placement_, partition.topic, to);
      if ((best && value <= most) || !KeepsRacks(p, seat, to, racks)) continue;
      if (seat == 0 && !leadership_.Allows({p, to})) continue;
      best = to;
      most = value;
    }
    if (best) placement_.Move(p, seat, *best, MoveReason::kLoad);
    return best.has_value();
  }

  bool KeepsRacks(uint32_t p, size_t seat, BrokerIndex to, int racks) const {
    const PlacedPartition& partition = placement_.partition(p);
    if (placement_.brokers()[to].rack == placement_.brokers()[partition.seats[seat]].rack) return true;
    Seats seats = partition.seats;
    seats[seat] = to;
    return placement_.DistinctRacks(seats) >= racks;
  }

  const LoadBands& bands_;
  const Leadership& leadership_;
  Placement& placement_;
  bool leaders_ = false;
  double mean_bytes_ = 0;
  std::vector<uint32_t> begins_, listed_;
  std::vector<Candidate> candidates_;
};

using Gain = double (LoadBands::*)(const Placement&, BrokerIndex, BrokerIndex) const;

// Repeatedly gives each partition its best leader, until nothing improves or `enough` returns true.
void ChooseLeaders(const LoadBands& bands, const Leadership& leadership, Placement& placement, Gain gain_of,
                   absl::FunctionRef<bool()> enough) {
  for (int round = 0; round < kMostRounds; ++round) {
    const int64_t before = placement.changes();
    for (uint32_t p = 0; p < placement.partitions().size(); ++p) {
      const PlacedPartition& partition = placement.partition(p);
      if (partition.freedom != Freedom::kMoves) continue;
      size_t best = 0;
      double most = kLeastGain;
      for (size_t seat = 1; seat < partition.seats.size(); ++seat) {
        if (!placement.brokers()[partition.seats[seat]].usable) continue;
        const double gain = (bands.*gain_of)(placement, partition.seats[0], partition.seats[seat]);
        if (gain <= most || !leadership.Allows({p, partition.seats[seat]})) continue;
        most = gain;
        best = seat;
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
  const auto enough = [&] { return !bands.LeadersOut(placement); };
  for (int round = 0; round < kMostRounds; ++round) {
    const int64_t before = placement.changes();
    ChooseLeaders(bands, leadership, placement, &LoadBands::LeaderGain, enough);
    if (enough()) return;
    // The remaining candidates are at the edge of their bands. Moving them closer to the mean makes room.
    ChooseLeaders(bands, leadership, placement, &LoadBands::EvenLeaderGain, enough);
    if (enough() || placement.changes() == before) return;
  }
}

void BalanceLeadersByMoves(const LoadBands& bands, const Leadership& leadership, Placement& placement) {
  ReplicaMoves(bands, leadership, placement).BalanceLeadersByMoves();
}

}  // namespace dohle::reconcile
