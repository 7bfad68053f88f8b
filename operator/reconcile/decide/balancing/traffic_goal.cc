#include "operator/reconcile/decide/balancing/traffic_goal.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <vector>

#include "operator/reconcile/decide/balancing/leader_search.h"

namespace dohle::reconcile {
namespace {

// A step, such as the transfer of a leader, must shift less traffic than the difference between its two
// brokers. These are the required margins, in units of the tolerance. The first step needs a wider margin
// than the following ones, so that a slightly different measurement does not restart a rebalance that has
// finished.
constexpr double kFirstStepMargin = 0.5;
constexpr double kNextStepMargin = 0.2;
// Two partitions exchange their leaders only if their traffic differs by this fraction. Smaller differences
// may be noise.
constexpr double kMinExchangeDifference = 0.1;
// The number of pairs grows quadratically. With more busy partitions than this, single transfers are enough.
constexpr size_t kMaxExchangedPartitions = 64;
constexpr int kMaxTrafficSweeps = 20;
// If no solution reaches kBalanceAim, one with a deviation of up to kBarelyWithin is accepted, but only if
// the initial deviation exceeded kClearlyOutside. Both values are in units of the tolerance.
constexpr double kBarelyWithin = 0.95;
constexpr double kClearlyOutside = 1.5;

double SquaredExcess(double deviation) {
  const double excess = std::max(0.0, std::abs(deviation) - kBalanceAim);
  return excess * excess;
}

// Improves the balance by single transfers and by exchanges of two leaders.
class TrafficSteps {
 public:
  TrafficSteps(Leadership& leadership, bool copies, double margin)
      : leadership_(leadership), placement_(leadership.placement()), copies_(copies), margin_(margin) {}

  // Takes steps until no worthwhile step remains, for at most kMaxTrafficSweeps sweeps. Returns whether it
  // took any.
  bool Run(bool only_careful = false) {
    bool changed = false;
    for (int sweep = 0; sweep < kMaxTrafficSweeps && Sweep(only_careful); ++sweep) changed = true;
    return changed;
  }

 private:
  // Makes one round of improvements, and returns true if it changed anything. It first tries only "careful"
  // steps, which keep the leaders of each topic spread, move no replica a second time, and do not move a
  // large partition for a small gain.
  bool Sweep(bool only_careful) {
    if (leadership_.WorstDeviation() <= kBalanceAim) return false;
    careful_ = true;
    if (TransferLeaders() || ExchangeLeaders()) return true;
    careful_ = false;
    return !only_careful && (TransferLeaders() || ExchangeLeaders());
  }

  Copying copying() const {
    if (!copies_) return Copying::kNone;
    return careful_ ? Copying::kFirstTime : Copying::kAnyReplica;
  }

  // Returns how much the sum of the squared deviations shrinks if `shift` goes from one broker to the other.
  // Returns 0 if the step is not worthwhile.
  double Gain(BrokerIndex from, BrokerIndex to, const ScaledTraffic& shift) const {
    const ScaledTraffic source = leadership_.Deviation(from), target = leadership_.Deviation(to);
    double gain = 0, required = 0, excess_gain = 0;
    for (size_t i = 0; i < shift.size(); ++i) {
      gain += 2 * shift[i] * (source[i] - target[i] - shift[i]);
      required += 2 * margin_ * std::abs(shift[i]) + (careful_ ? shift[i] * shift[i] : 0);
      excess_gain += SquaredExcess(source[i]) - SquaredExcess(source[i] - shift[i]) +
                     SquaredExcess(target[i]) - SquaredExcess(target[i] + shift[i]);
    }
    return excess_gain > 1e-9 && gain >= required ? gain : 0;
  }

  bool TransferLeaders() {
    bool changed = false;
    for (const uint32_t p : leadership_.busy()) {
      const ScaledTraffic traffic = leadership_.TrafficOf(p);
      const BrokerList& assignment = placement_.partition(p).assignment;
      const auto candidates = copies_ ? absl::MakeConstSpan(placement_.usable())
                                      : absl::MakeConstSpan(assignment.data(), assignment.size());
      std::optional<BrokerIndex> best;
      double best_gain = 0;
      for (const BrokerIndex to : candidates) {
        const double gain = Gain(assignment[0], to, traffic);
        if (gain <= best_gain || (careful_ && leadership_.SpreadGain({p, to}) < 0)) continue;
        if (!leadership_.CanTransfer({p, to}, copying())) continue;
        best = to;
        best_gain = gain;
      }
      if (!best) continue;
      leadership_.Transfer({p, *best}, copying(), MoveReason::kTraffic);
      changed = true;
    }
    return changed;
  }

  double ExchangeGain(uint32_t p, uint32_t q) const {
    const ScaledTraffic a = leadership_.TrafficOf(p), b = leadership_.TrafficOf(q);
    const ScaledTraffic shift = {a[0] - b[0], a[1] - b[1]};
    const double difference = std::abs(shift[0]) + std::abs(shift[1]);
    if (difference < kMinExchangeDifference * (a[0] + a[1])) return 0;
    if (careful_ && leadership_.SpreadGainOfExchange(p, q) < 0) return 0;
    return Gain(leadership_.LeaderOf(p), leadership_.LeaderOf(q), shift);
  }

  bool ExchangeLeaders() {
    const std::vector<uint32_t>& busy = leadership_.busy();
    const size_t count = std::min(busy.size(), kMaxExchangedPartitions);
    bool changed = false;
    for (size_t i = 0; i < count; ++i) {
      const uint32_t p = busy[i];
      const BrokerIndex from = leadership_.LeaderOf(p);
      std::optional<uint32_t> best;
      double best_gain = 0;
      for (size_t j = i + 1; j < count; ++j) {
        const uint32_t q = busy[j];
        const BrokerIndex to = leadership_.LeaderOf(q);
        const double gain = to == from ? 0 : ExchangeGain(p, q);
        if (gain <= best_gain) continue;
        if (!leadership_.CanTransfer({p, to}, copying()) || !leadership_.CanTransfer({q, from}, copying()))
          continue;
        best = q;
        best_gain = gain;
      }
      if (!best) continue;
      leadership_.Transfer({p, leadership_.LeaderOf(*best)}, copying(), MoveReason::kTraffic);
      leadership_.Transfer({*best, from}, copying(), MoveReason::kTraffic);
      changed = true;
    }
    return changed;
  }

  Leadership& leadership_;
  const Placement& placement_;
  const bool copies_;
  const double margin_;
  bool careful_ = true;
};

}  // namespace

void BalanceTrafficKeepingSpread(Leadership& leadership) {
  for (const bool copies : {false, true})
    TrafficSteps(leadership, copies, kNextStepMargin).Run(/*only_careful=*/true);
}

double TrafficExcess(const Leadership& leadership) {
  double excess = 0;
  for (const BrokerIndex b : leadership.placement().usable()) {
    for (const double deviation : leadership.Deviation(b)) excess += SquaredExcess(deviation);
  }
  return excess;
}

void BalanceTraffic(Leadership& leadership) {
  const double initial_deviation = leadership.WorstDeviation();
  for (const bool copies : {false, true}) {
    if (leadership.WorstDeviation() <= 1) return;
    if (TrafficSteps(leadership, copies, kFirstStepMargin).Run())
      TrafficSteps(leadership, copies, kNextStepMargin).Run();
    if (leadership.WorstDeviation() <= kBalanceAim) return;
    LeaderSearchGoal goal;
    goal.copying = copies ? Copying::kAnyReplica : Copying::kNone;
    if (SearchLeaders(goal, leadership)) return;
    goal.deviation = kBarelyWithin;
    if (initial_deviation > kClearlyOutside && leadership.WorstDeviation() > 1)
      SearchLeaders(goal, leadership);
  }
}

}  // namespace dohle::reconcile
