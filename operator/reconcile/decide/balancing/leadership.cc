#include "operator/reconcile/decide/balancing/leadership.h"

#include <algorithm>
#include <cmath>
#include <tuple>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "lib/base/check.h"
#include "operator/reconcile/decide/balancing/balance_goals.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"

namespace dohle::reconcile {
namespace {

constexpr std::array<Load, 2> kClientLoads = {Load::kBytesIn, Load::kBytesOut};

}  // namespace

Leadership::Leadership(Placement& placement, const LoadBands& bands, const BalanceGoals& goals)
    : placement_(placement), bands_(bands), moves_settled_(goals.moves_settled) {
  DOHLE_CHECK(!placement.usable().empty());
  const auto brokers = static_cast<double>(placement.usable().size());
  for (size_t i = 0; i < kClientLoads.size(); ++i) {
    mean_[i] = bands.Total(kClientLoads[i]) / brokers;
    unit_[i] = std::max({goals.tolerance * mean_[i], goals.negligible_bytes_per_second, 1.0});
  }
  std::vector<std::pair<double, uint32_t>> by_traffic;
  for (uint32_t p = 0; p < placement.partitions().size(); ++p) {
    DOHLE_CHECK(!placement.partition(p).assignment.empty());
    const ScaledTraffic traffic = TrafficOf(p);
    const bool movable = placement.partition(p).mobility == PlacedPartition::Mobility::kMovable;
    if (movable && traffic[0] + traffic[1] > 0) by_traffic.emplace_back(-traffic[0] - traffic[1], p);
  }
  std::sort(by_traffic.begin(), by_traffic.end());
  for (const auto& [traffic, p] : by_traffic) busy_.push_back(p);
  for (const Placement::TopicTotal& topic : placement.topics()) {
    const double share = topic.partitions / brokers;
    const double min = std::min(std::floor(share), std::ceil(share * (1 - goals.tolerance)));
    const double max = std::max(std::ceil(share), std::floor(share * (1 + goals.tolerance)));
    ranges_.push_back({static_cast<int32_t>(min), static_cast<int32_t>(max)});
  }
}

ScaledTraffic Leadership::TrafficOf(uint32_t p) const {
  const PlacedPartition& partition = placement_.partition(p);
  return {partition.bytes_in / unit_[0], partition.bytes_out / unit_[1]};
}

ScaledTraffic Leadership::Deviation(BrokerIndex broker) const {
  const Loads& load = placement_.brokers()[broker].load;
  return {(load[Of(Load::kBytesIn)] - mean_[0]) / unit_[0],
          (load[Of(Load::kBytesOut)] - mean_[1]) / unit_[1]};
}

double Leadership::WorstDeviation() const {
  double worst = 0;
  for (const BrokerIndex b : placement_.usable()) {
    for (const double deviation : Deviation(b)) worst = std::max(worst, std::abs(deviation));
  }
  return worst;
}

bool Leadership::KeepsTraffic(absl::Span<const LeaderTransfer> transfers) const {
  absl::InlinedVector<std::pair<BrokerIndex, ScaledTraffic>, 4> changes;
  const auto add = [&](BrokerIndex broker, const ScaledTraffic& traffic, double sign) {
    auto change = std::ranges::find_if(changes, [&](const auto& c) { return c.first == broker; });
    if (change == changes.end()) change = changes.insert(changes.end(), {broker, ScaledTraffic{}});
    for (size_t i = 0; i < traffic.size(); ++i) change->second[i] += sign * traffic[i];
  };
  for (const LeaderTransfer& transfer : transfers) {
    const ScaledTraffic traffic = TrafficOf(transfer.partition);
    add(LeaderOf(transfer.partition), traffic, -1);
    add(transfer.to, traffic, 1);
  }
  for (const auto& [broker, change] : changes) {
    const ScaledTraffic now = Deviation(broker);
    for (size_t i = 0; i < now.size(); ++i) {
      if (std::abs(now[i] + change[i]) > std::max(kBalanceAim, std::abs(now[i])) + 1e-9) return false;
    }
  }
  return true;
}

bool Leadership::IsSpread(uint32_t topic) const {
  const Placement::TopicCount* counts = placement_.CountsOf(topic);
  return counts == nullptr || std::ranges::all_of(placement_.usable(), [&](BrokerIndex b) {
           return ranges_[topic].Excess(counts[b].leaders) == 0;
         });
}

int Leadership::SpreadGain(const LeaderTransfer& transfer) const {
  const uint32_t topic = placement_.partition(transfer.partition).topic;
  const Placement::TopicCount* counts = placement_.CountsOf(topic);
  if (counts == nullptr) return 0;
  const Range& range = ranges_[topic];
  const int32_t from = counts[LeaderOf(transfer.partition)].leaders, to = counts[transfer.to].leaders;
  return range.Excess(from) - range.Excess(from - 1) + range.Excess(to) - range.Excess(to + 1);
}

int Leadership::SpreadGainOfExchange(uint32_t p, uint32_t q) const {
  if (placement_.partition(p).topic == placement_.partition(q).topic) return 0;
  return SpreadGain({p, LeaderOf(q)}) + SpreadGain({q, LeaderOf(p)});
}

bool Leadership::Allows(const LeaderTransfer& transfer) const {
  const uint32_t topic = placement_.partition(transfer.partition).topic;
  if (const Placement::TopicCount* counts = placement_.CountsOf(topic)) {
    if (counts[LeaderOf(transfer.partition)].leaders <= ranges_[topic].min) return false;
    if (counts[transfer.to].leaders >= ranges_[topic].max) return false;
  }
  return KeepsTraffic({transfer});
}

std::optional<size_t> Leadership::PositionFor(const LeaderTransfer& transfer, Copying copying) const {
  const uint32_t p = transfer.partition;
  const PlacedPartition& partition = placement_.partition(p);
  if (partition.mobility != PlacedPartition::Mobility::kMovable) return std::nullopt;
  const auto own = std::find(partition.assignment.begin(), partition.assignment.end(), transfer.to);
  if (own != partition.assignment.end()) return static_cast<size_t>(own - partition.assignment.begin());
  if (copying == Copying::kNone || !placement_.Fits(transfer.to, partition.bytes)) return std::nullopt;
  const bool may_move_again = copying == Copying::kAnyReplica && moves_settled_;
  const int racks = placement_.DistinctRacks(partition.assignment);
  std::optional<size_t> best;
  std::tuple<bool, bool, double> best_rank;
  for (size_t position = 0; position < partition.assignment.size(); ++position) {
    const BrokerIndex from = partition.assignment[position];
    const bool moved_before = Contains(partition.arrived, from);
    BrokerList assignment = partition.assignment;
    assignment[position] = transfer.to;
    if ((moved_before && !may_move_again) || placement_.DistinctRacks(assignment) < racks) continue;
    // Prefer to replace a replica whose copy is only planned, because sending that copy to another broker
    // costs nothing extra.
    const std::tuple rank(!placement_.Holds(p, from), !moved_before,
                          bands_.ReplicaGain(placement_, p, from, /*less=*/1));
    if (best && rank <= best_rank) continue;
    best = position;
    best_rank = rank;
  }
  return best;
}

void Leadership::Transfer(const LeaderTransfer& transfer, Copying copying, MoveReason reason) {
  const std::optional<size_t> position = PositionFor(transfer, copying);
  DOHLE_CHECK(position.has_value());
  BrokerList assignment = placement_.partition(transfer.partition).assignment;
  assignment[*position] = transfer.to;
  std::swap(assignment[0], assignment[*position]);
  DOHLE_CHECK(placement_.DistinctRacks(assignment) >=
              placement_.DistinctRacks(placement_.partition(transfer.partition).assignment));
  placement_.SetAssignment(transfer.partition, assignment, reason);
}

}  // namespace dohle::reconcile
