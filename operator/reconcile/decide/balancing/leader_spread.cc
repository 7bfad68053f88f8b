#include "operator/reconcile/decide/balancing/leader_spread.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "operator/reconcile/decide/balancing/leader_search.h"
#include "operator/reconcile/decide/balancing/traffic_goal.h"

#include "lib/base/check.h"

namespace dohle::reconcile {
namespace {

// Limits the time that is spent on exchanges for one topic.
constexpr size_t kMaxExchangeCandidates = 64;

// Spreads the leaders of one topic that has more than one partition.
class TopicSpread {
 public:
  TopicSpread(Leadership& leadership, uint32_t topic)
      : leadership_(leadership),
        placement_(leadership.placement()),
        topic_(topic),
        counts_(placement_.CountsOf(topic)),
        begin_(placement_.topics()[topic].first),
        end_(begin_ + static_cast<uint32_t>(placement_.topics()[topic].partitions)) {}

  void Run(Copying copying) {
    DOHLE_CHECK(counts_ != nullptr);
    for (uint32_t p = begin_; p < end_; ++p) TransferLeader(p, copying);
    const Leadership::Range& range = leadership_.SpreadRange(topic_);
    while (TransferAlongChain(range.max) || TransferAlongChain(range.min)) {
    }
    size_t attempts = 0;
    for (uint32_t p = begin_; p < end_ && attempts < kMaxExchangeCandidates; ++p) {
      if (counts_[leadership_.LeaderOf(p)].leaders <= range.min) continue;
      if (leadership_.IsSpread(topic_)) return;
      ++attempts;
      ExchangeLeader(p, copying);
    }
  }

 private:
  void TransferLeader(uint32_t p, Copying copying) {
    const BrokerList& assignment = placement_.partition(p).assignment;
    if (counts_[assignment[0]].leaders <= leadership_.SpreadRange(topic_).min) return;
    const auto candidates = copying == Copying::kNone
                                ? absl::MakeConstSpan(assignment.data(), assignment.size())
                                : absl::MakeConstSpan(placement_.usable());
    std::optional<BrokerIndex> best;
    std::tuple<int, double> best_rank;
    for (const BrokerIndex to : candidates) {
      const int gain = to == assignment[0] ? 0 : leadership_.SpreadGain({p, to});
      if (gain <= 0) continue;
      const std::tuple rank(gain, -placement_.brokers()[to].load[Of(Load::kLeaders)]);
      if (best && rank <= best_rank) continue;
      if (!leadership_.KeepsTraffic({{p, to}}) || !leadership_.CanTransfer({p, to}, copying)) continue;
      best = to;
      best_rank = rank;
    }
    if (best) leadership_.Transfer({p, *best}, copying, MoveReason::kLeaders);
  }

  // Moves one leadership from a broker that leads more than `count` partitions of the topic to one that leads
  // fewer. If the two brokers share no partition, it uses a chain of brokers that each gain one leadership
  // and give up another, which avoids copying a replica. The search is breadth-first. Returns true if it
  // found a chain.
  bool TransferAlongChain(int32_t count) {
    std::vector<std::optional<std::vector<LeaderTransfer>>> chains(placement_.brokers().size());
    std::vector<BrokerIndex> queue;
    for (const BrokerIndex b : placement_.usable()) {
      if (counts_[b].leaders <= count) continue;
      chains[b].emplace();
      queue.push_back(b);
    }
    std::vector<std::vector<uint32_t>> led(chains.size());
    for (uint32_t p = begin_; p < end_ && !queue.empty(); ++p) led[leadership_.LeaderOf(p)].push_back(p);
    for (size_t next = 0; next < queue.size(); ++next) {
      const BrokerIndex from = queue[next];
      for (const uint32_t p : led[from]) {
        for (const BrokerIndex to : placement_.partition(p).assignment) {
          if (chains[to] || !leadership_.CanTransfer({p, to}, Copying::kNone)) continue;
          DOHLE_CHECK(chains[from] && leadership_.LeaderOf(p) == from);
          std::vector<LeaderTransfer> chain = *chains[from];
          chain.push_back({p, to});
          if (!leadership_.KeepsTraffic(chain)) continue;
          if (counts_[to].leaders < count) {
            for (const LeaderTransfer& link : chain)
              leadership_.Transfer(link, Copying::kNone, MoveReason::kLeaders);
            return true;
          }
          chains[to] = std::move(chain);
          queue.push_back(to);
        }
      }
    }
    return false;
  }

  // Swaps the leaders of `p` and of a partition of another topic, if the two have similar enough traffic to
  // keep the brokers balanced.
  void ExchangeLeader(uint32_t p, Copying copying) {
    const std::vector<uint32_t>& busy = leadership_.busy();
    const BrokerIndex from = leadership_.LeaderOf(p);
    for (size_t i = 0; i < std::min(busy.size(), kMaxExchangeCandidates); ++i) {
      const LeaderTransfer away = {p, leadership_.LeaderOf(busy[i])}, back = {busy[i], from};
      if (away.to == from || leadership_.SpreadGainOfExchange(p, busy[i]) <= 0) continue;
      if (!leadership_.KeepsTraffic({away, back})) continue;
      if (!leadership_.CanTransfer(away, copying) || !leadership_.CanTransfer(back, copying)) continue;
      leadership_.Transfer(away, copying, MoveReason::kLeaders);
      leadership_.Transfer(back, copying, MoveReason::kLeaders);
      return;
    }
  }

  Leadership& leadership_;
  const Placement& placement_;
  const uint32_t topic_;
  const Placement::TopicCount* const counts_;
  const uint32_t begin_, end_;  // The topic's partitions.
};

uint32_t UnevenTopics(const Leadership& leadership) {
  uint32_t uneven = 0;
  for (uint32_t topic = 0; topic < leadership.placement().topics().size(); ++topic) {
    if (!leadership.IsSpread(topic)) ++uneven;
  }
  return uneven;
}

// Spreads the topics with steps of which each one keeps the traffic balanced.
void SpreadStepByStep(Leadership& leadership) {
  const Placement& placement = leadership.placement();
  for (const Copying copying : {Copying::kNone, Copying::kFirstTime, Copying::kAnyReplica}) {
    for (uint32_t topic = 0; topic < placement.topics().size(); ++topic) {
      if (!leadership.IsSpread(topic)) TopicSpread(leadership, topic).Run(copying);
    }
    if (UnevenTopics(leadership) == 0) return;
    if (copying != Copying::kFirstTime)
      SearchLeaders({.spread = true, .copying = copying, .reason = MoveReason::kLeaders}, leadership);
  }
}

}  // namespace

void SpreadLeaders(const LoadBands& bands, const BalanceGoals& goals, Placement& placement) {
  Leadership current(placement, bands, goals);
  SpreadStepByStep(current);
  if (UnevenTopics(current) == 0) return;
  // Several topics may be uneven in ways that cancel each other out, so that every single step would
  // unbalance the traffic. As a trial, spread their leaders regardless of the traffic, and then balance the
  // traffic again. The trial is kept if more topics are spread and the traffic is no worse.
  Placement trial = placement;
  BalanceGoals without_traffic;
  without_traffic.tolerance = goals.tolerance;
  without_traffic.moves_settled = goals.moves_settled;
  without_traffic.negligible_bytes_per_second = std::numeric_limits<double>::infinity();
  Leadership unconstrained(trial, bands, without_traffic);
  SpreadStepByStep(unconstrained);
  Leadership repaired(trial, bands, goals);
  BalanceTrafficKeepingSpread(repaired);
  if (UnevenTopics(repaired) < UnevenTopics(current) &&
      TrafficExcess(repaired) <= TrafficExcess(current) + 1e-9)
    placement = std::move(trial);
}

}  // namespace dohle::reconcile
