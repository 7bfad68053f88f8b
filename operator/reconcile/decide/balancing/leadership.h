// The two goals that depend on which broker leads a partition, and the means to change a leader.
//
// The first goal is client traffic: every broker receives and sends about as many bytes as the mean. The
// second goal is that the leaders of each topic are spread over the brokers. Both have a higher priority than
// the other load goals, so every planner that changes a leader first asks the class Leadership whether the
// change is allowed. This fixed priority keeps the goals from undoing each other's moves.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/types/span.h"
#include "operator/reconcile/decide/balancing/load_bands.h"
#include "operator/reconcile/decide/balancing/placement.h"

namespace dohle::reconcile {

// Bytes in and bytes out, in units of the allowed deviation from the mean. One unit is
// BalanceGoals::tolerance times the mean traffic of a broker, but at least
// BalanceGoals::negligible_bytes_per_second. A broker whose traffic deviates by 1 is therefore exactly at the
// limit.
using ScaledTraffic = std::array<double, 2>;

// Makes broker `to` the preferred leader of a partition. If that broker has no replica, it gets one.
struct LeaderTransfer {
  uint32_t partition = 0;
  BrokerIndex to = 0;
};

// Which transfers a planner may use.
enum class Copying : uint8_t {
  kNone,        // The new leader must already have a replica.
  kFirstTime,   // A replica may be moved, unless the current balance has moved it before.
  kAnyReplica,  // Any replica may be moved. It acts as kFirstTime unless BalanceGoals::moves_settled is set.
};

// A view of a Placement in which all replicas are on usable brokers. A broker is usable if it is desired,
// registered and not drained, even while it is down or cordoned. At least one broker must be usable, and
// every partition must have a replica. The class is not thread-safe.
class Leadership {
 public:
  // `placement` and `bands` must outlive this object. `bands` decides which replica makes room for a new
  // leader. The mean traffic, busy() and the ranges are computed once, here. The other functions read the
  // current state of `placement`.
  Leadership(Placement& placement, const LoadBands& bands, const BalanceGoals& goals);

  const Placement& placement() const { return placement_; }
  BrokerIndex LeaderOf(uint32_t p) const { return placement_.partition(p).assignment[0]; }

  // Returns the partitions that have traffic and may be moved, the busiest first.
  const std::vector<uint32_t>& busy() const { return busy_; }
  ScaledTraffic TrafficOf(uint32_t p) const;
  // Returns how far a broker's traffic is above the mean. Negative values are below the mean.
  ScaledTraffic Deviation(BrokerIndex broker) const;
  // Returns the largest absolute deviation of any usable broker, in either bytes in or bytes out.
  double WorstDeviation() const;
  // Returns whether the transfers, taken together, keep the absolute deviation of every broker within
  // kBalanceAim. A broker that already exceeds kBalanceAim must not get worse. Each partition may appear
  // once.
  bool KeepsTraffic(absl::Span<const LeaderTransfer> transfers) const;

  // The number of partitions of one topic that each broker should lead.
  struct Range {
    int32_t min = 0, max = 0;
    int32_t Excess(int32_t leaders) const { return std::max({leaders - max, min - leaders, 0}); }
  };
  const Range& SpreadRange(uint32_t topic) const { return ranges_[topic]; }
  // Returns true if the number of leaders of `topic` is within SpreadRange() on every usable broker.
  bool IsSpread(uint32_t topic) const;
  // Returns by how many leaders the partition's topic gets closer to its range. A negative value is a loss.
  int SpreadGain(const LeaderTransfer& transfer) const;
  // Like SpreadGain(), but for the case that the partitions `p` and `q` swap their leaders.
  int SpreadGainOfExchange(uint32_t p, uint32_t q) const;

  // Returns true if a goal of lower priority may make this transfer. That requires that KeepsTraffic()
  // accepts the transfer, and that neither broker leaves the topic's SpreadRange() or moves further away from
  // it. The result does not imply CanTransfer().
  bool Allows(const LeaderTransfer& transfer) const;

  // Returns whether the transfer is possible. The partition must be movable, which means that it has a
  // leader, all its replicas are in sync, and it is not being reassigned
  // (PlacedPartition::Mobility::kMovable). If the new leader needs a replica, `copying` must allow that, and
  // the move must neither lose a rack nor fill a disk beyond kDiskLimit. The caller must ensure that the new
  // leader is usable, running and not cordoned.
  bool CanTransfer(const LeaderTransfer& transfer, Copying copying) const {
    return PositionFor(transfer, copying).has_value();
  }
  // Changes the placement. Requires CanTransfer() with the same arguments.
  void Transfer(const LeaderTransfer& transfer, Copying copying, MoveReason reason);

 private:
  // Returns the position of the new leader in the replica list, or the position of the replica that it
  // replaces.
  std::optional<size_t> PositionFor(const LeaderTransfer& transfer, Copying copying) const;

  Placement& placement_;
  const LoadBands& bands_;
  const bool moves_settled_;
  std::array<double, 2> mean_ = {}, unit_ = {};  // Bytes per second, in and out.
  std::vector<uint32_t> busy_;
  std::vector<Range> ranges_;  // Indexed by topic.
};

}  // namespace dohle::reconcile
