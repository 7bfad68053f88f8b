#include "operator/reconcile/decide/balancing/leader_search.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "operator/reconcile/decide/balancing/placement.h"

namespace dohle::reconcile {
namespace {

constexpr size_t kMaxSearchedPartitions = 24;
// The search runs only if the searched partitions carry at least this fraction of the traffic. Otherwise
// there are enough small partitions to balance the traffic by moving one leader at a time.
constexpr double kMinSearchedTraffic = 0.9;
// The search repeats in every reconcile while a cluster cannot be balanced, so it must stay within
// milliseconds.
constexpr int64_t kMaxSearchSteps = 100'000;
// Once there is a solution, only this many further steps are spent on finding one with fewer transfers.
constexpr int64_t kMaxImprovementSteps = 10'000;

absl::Span<const uint32_t> SearchedPartitions(const Leadership& leadership) {
  return absl::MakeConstSpan(leadership.busy()).subspan(0, kMaxSearchedPartitions);
}

bool IsWorthSearching(const LeaderSearchGoal& goal, const Leadership& leadership) {
  const auto traffic_of = [&](absl::Span<const uint32_t> partitions) {
    double sum = 0;
    for (const uint32_t p : partitions) sum += leadership.TrafficOf(p)[0] + leadership.TrafficOf(p)[1];
    return sum;
  };
  const absl::Span<const uint32_t> searched = SearchedPartitions(leadership);
  if (traffic_of(searched) < kMinSearchedTraffic * traffic_of(leadership.busy())) return false;
  return !goal.spread || std::any_of(searched.begin(), searched.end(), [&](uint32_t p) {
    return !leadership.IsSpread(leadership.placement().partition(p).topic);
  });
}

// Depth-first branch and bound. The searched partitions are taken off their brokers and then placed again,
// the busiest first. The current leader is always tried first.
class LeaderSearch {
 public:
  LeaderSearch(const LeaderSearchGoal& goal, const Leadership& leadership)
      : goal_(goal),
        leadership_(leadership),
        placement_(leadership.placement()),
        deviation_(placement_.brokers().size()),
        incoming_bytes_(placement_.brokers().size()) {
    for (const BrokerIndex b : placement_.usable()) deviation_[b] = leadership.Deviation(b);
    for (const uint32_t p : SearchedPartitions(leadership)) AddItem(p);
  }

  std::vector<LeaderTransfer> Run() {
    const auto overloaded = [&](BrokerIndex b) { return std::ranges::max(deviation_[b]) > goal_.deviation; };
    if (std::ranges::none_of(placement_.usable(), overloaded)) Search(0);
    DOHLE_CHECK(transfers_.empty());
    return best_.value_or(std::vector<LeaderTransfer>());
  }

 private:
  struct Item {
    uint32_t partition;
    ScaledTraffic traffic;
    std::vector<BrokerIndex> candidates;  // The first one is the current leader.
    std::vector<int32_t>* leaders;        // The topic's leader count on each broker, or null if not spread.
  };

  void AddItem(uint32_t p) {
    const PlacedPartition& partition = placement_.partition(p);
    Item item{
        p, leadership_.TrafficOf(p), {partition.assignment.begin(), partition.assignment.end()}, nullptr};
    for (const BrokerIndex b : placement_.usable()) {
      if (!Contains(partition.assignment, b) && leadership_.CanTransfer({p, b}, goal_.copying))
        item.candidates.push_back(b);
    }
    const Placement::TopicCount* counts = placement_.CountsOf(partition.topic);
    if (goal_.spread && counts != nullptr) {
      item.leaders = &leaders_[partition.topic];
      for (size_t b = item.leaders->size(); b < deviation_.size(); ++b)
        item.leaders->push_back(counts[b].leaders);
    }
    Place(item, item.candidates[0], -1);
    items_.push_back(std::move(item));
  }

  // Puts the item on a broker if `sign` is 1, and takes it off if `sign` is -1.
  void Place(const Item& item, BrokerIndex broker, int sign) {
    for (size_t i = 0; i < item.traffic.size(); ++i) {
      deviation_[broker][i] += sign * item.traffic[i];
      unplaced_[i] -= sign * item.traffic[i];
    }
    if (item.leaders != nullptr) (*item.leaders)[broker] += sign;
    const PlacedPartition& partition = placement_.partition(item.partition);
    if (!Contains(partition.assignment, broker)) incoming_bytes_[broker] += sign * partition.bytes;
  }

  bool HasRoom(const Item& item, BrokerIndex b) const {
    const PlacedPartition& partition = placement_.partition(item.partition);
    if (item.leaders != nullptr && (*item.leaders)[b] > leadership_.SpreadRange(partition.topic).max)
      return false;
    return Contains(partition.assignment, b) || placement_.Fits(b, incoming_bytes_[b]);
  }

  // Returns true if the partitions that are not placed yet have enough traffic to bring every underloaded
  // broker within the allowed deviation.
  bool CanFillAllBrokers() {
    ScaledTraffic missing = {};
    for (const BrokerIndex b : placement_.usable()) {
      for (size_t i = 0; i < missing.size(); ++i)
        missing[i] += std::max(0.0, -goal_.deviation - deviation_[b][i]);
    }
    return missing[0] <= unplaced_[0] + 1e-9 && missing[1] <= unplaced_[1] + 1e-9;
  }

  bool TopicsAreSpread() const {
    for (const auto& [topic, leaders] : leaders_) {
      for (const BrokerIndex b : placement_.usable()) {
        if (leadership_.SpreadRange(topic).Excess(leaders[b]) > 0) return false;
      }
    }
    return true;
  }

  void Search(size_t depth) {
    steps_ += std::ssize(placement_.usable());
    if (steps_ > kMaxSearchSteps || (best_ && transfers_.size() >= best_->size())) return;
    if (!CanFillAllBrokers()) return;
    if (depth == items_.size()) {
      if (!TopicsAreSpread()) return;
      best_ = transfers_;
      steps_ = std::max(steps_, kMaxSearchSteps - kMaxImprovementSteps);
      return;
    }
    const Item& item = items_[depth];
    for (const BrokerIndex b : item.candidates) {
      const bool transfers = b != item.candidates[0];
      const ScaledTraffic& deviation = deviation_[b];
      if (std::max(deviation[0] + item.traffic[0], deviation[1] + item.traffic[1]) > goal_.deviation)
        continue;
      Place(item, b, 1);
      if (transfers) transfers_.push_back({item.partition, b});
      if (HasRoom(item, b)) Search(depth + 1);
      if (transfers) transfers_.pop_back();
      Place(item, b, -1);
    }
  }

  const LeaderSearchGoal goal_;
  const Leadership& leadership_;
  const Placement& placement_;
  std::vector<Item> items_;
  std::vector<ScaledTraffic> deviation_;              // Indexed by broker.
  std::vector<double> incoming_bytes_;                // Indexed by broker.
  std::map<uint32_t, std::vector<int32_t>> leaders_;  // Keyed by topic, then indexed by broker.
  ScaledTraffic unplaced_ = {};
  std::vector<LeaderTransfer> transfers_;
  std::optional<std::vector<LeaderTransfer>> best_;
  int64_t steps_ = 0;
};

}  // namespace

bool SearchLeaders(const LeaderSearchGoal& goal, Leadership& leadership) {
  if (!IsWorthSearching(goal, leadership)) return false;
  const std::vector<LeaderTransfer> transfers = LeaderSearch(goal, leadership).Run();
  for (const LeaderTransfer& transfer : transfers) {
    // Check each transfer again. The search has checked the disk space with its own sums, which can differ by
    // a rounding error.
    if (leadership.CanTransfer(transfer, goal.copying))
      leadership.Transfer(transfer, goal.copying, goal.reason);
  }
  return !transfers.empty();
}

}  // namespace dohle::reconcile
