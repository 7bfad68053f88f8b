// The working model of the balance planner: the planned replicas of every partition, and the load that they
// put on each broker. An assignment is the replica list of a partition, and position 0 is the preferred
// leader. A partition `p` is identified by its index in Topology::partitions.
//
// The model is compact, and 100,000 partitions take about 8 MB. Placement is not thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/balancing/balance_goals.h"
#include "operator/reconcile/decide/balancing/balance_plan.h"

namespace dohle::reconcile {

// An index into Placement::brokers(), which has all brokers that are registered or hold replicas.
using BrokerIndex = uint16_t;
using BrokerList = absl::InlinedVector<BrokerIndex, 8>;
using Loads = std::array<double, kLoadKinds>;  // Indexed by Load.
constexpr size_t Of(Load load) { return static_cast<size_t>(load); }

inline bool Contains(const BrokerList& assignment, BrokerIndex broker) {
  return std::find(assignment.begin(), assignment.end(), broker) != assignment.end();
}

struct PlacedBroker {
  NodeId id = kNoNode;
  uint16_t rack = 0;
  bool usable = false;  // True if the broker is desired, registered and not drained.
  bool drained = false;
  bool down = true;        // True if the broker is fenced or not registered.
  bool cordoned = false;   // True if the broker accepts no new replicas.
  double disk_bytes = 0;   // The size of its disks. It is infinite if they are unknown or shared.
  double other_bytes = 0;  // The disk space that is used by anything other than replicas.
  Loads load = {};
};

struct PlacedPartition {
  // The moves that the load goals may make. kMovable allows any move, kReturnOnly only allows a move back to
  // a broker that still holds the data, and kPinned allows none. A partition is kReturnOnly while it is being
  // reassigned, and otherwise kPinned while it is offline or under-replicated. The hard goals ignore the
  // mobility.
  enum class Mobility : uint8_t { kMovable, kReturnOnly, kPinned };

  BrokerList assignment;
  uint32_t topic = 0;
  MoveReason reason = MoveReason::kNone;
  Mobility mobility = Mobility::kMovable;
  // The brokers to which the current rebalance has moved this partition (see BalanceGoals::moved).
  BrokerList arrived;
  double bytes = 0;
  // The steady client traffic, in bytes per second. A negligible rate is stored as 0.
  double bytes_in = 0, bytes_out = 0;
};

class Placement {
 public:
  // The limit keeps a BrokerIndex from overflowing, and it bounds the size of the tables.
  static constexpr size_t kMaxBrokers = 10'000;

  // Starts from the state in which all reassignments in progress have completed. At most kMaxBrokers brokers
  // may be registered or hold replicas in `topology`. The object keeps no reference to its arguments.
  Placement(const Topology& topology, const BalanceGoals& goals);

  const std::vector<PlacedBroker>& brokers() const { return brokers_; }
  const std::vector<PlacedPartition>& partitions() const { return partitions_; }
  const PlacedPartition& partition(uint32_t p) const { return partitions_[p]; }
  const std::vector<BrokerIndex>& usable() const { return usable_; }
  // Returns the index of broker `id`, which must be registered or hold a replica.
  BrokerIndex IndexOf(NodeId id) const { return index_.at(id); }
  int racks() const { return racks_; }  // Returns the number of racks with a usable broker.
  // Returns the first desired broker that is not registered, or kNoNode if all are.
  NodeId first_unregistered() const { return first_unregistered_; }

  // Move() replaces the broker at one position with `to`, which must not be in the assignment yet.
  // SetAssignment() replaces all replicas, and `assignment` must not be empty. Prefer() swaps a position with
  // that of the preferred leader. All three update the loads, but they check neither racks nor disk space. A
  // partition keeps the `reason` of its first change.
  void Move(uint32_t p, size_t position, BrokerIndex to, MoveReason reason);
  void SetAssignment(uint32_t p, const BrokerList& assignment, MoveReason reason);
  void Prefer(uint32_t p, size_t position, MoveReason reason);

  // Returns true if `broker` has the data of `p` or is copying it, so that placing a replica there is free.
  bool Holds(uint32_t p, BrokerIndex broker) const { return Contains(held_[p], broker); }
  const BrokerList& held(uint32_t p) const { return held_[p]; }
  // Returns the number of changes so far.
  int64_t changes() const { return changes_; }
  // Treats all planned moves as completed. It updates Holds() and recomputes the brokers' loads from scratch.
  void CommitMoves();

  // Returns the load that the replica at `position` puts on its broker.
  Loads LoadOf(uint32_t p, size_t position) const;
  int DistinctRacks(const BrokerList& assignment) const;
  // These three methods return true if `broker` has room for `bytes` more. Fits() applies kDiskLimit.
  // FitsFrom() also accepts a disk that ends up no fuller than the disk of `from` is now. FitsWithMinFree()
  // only requires that MinFreeBytes() stay free.
  bool Fits(BrokerIndex broker, double bytes) const { return DiskUsageAfter(broker, bytes) <= kDiskLimit; }
  bool FitsFrom(BrokerIndex from, BrokerIndex broker, double bytes) const {
    return Fits(broker, bytes) || DiskUsageAfter(broker, bytes) <= DiskUsageAfter(from, 0);
  }
  bool FitsWithMinFree(BrokerIndex broker, double bytes) const {
    const double disk = brokers_[broker].disk_bytes;
    return bytes <= 0 || DiskUsageAfter(broker, bytes) <= 1 - MinFreeBytes(disk) / disk;
  }
  // Returns the minimum, mean and maximum of each load over the usable brokers.
  LoadSpreads Spreads() const;

  // The number of replicas and leaders of one topic on one broker.
  struct TopicCount {
    int32_t replicas = 0, leaders = 0;
  };
  // Returns the counts of `topic`, indexed by broker, or null if the topic has only one partition.
  const TopicCount* CountsOf(uint32_t topic) const {
    return row_of_topic_[topic] == kNoRow ? nullptr
                                          : &counts_[size_t{row_of_topic_[topic]} * brokers_.size()];
  }
  struct TopicTotal {
    int32_t partitions = 0, replicas = 0;
    uint32_t first = 0;  // The index of the topic's first partition.
  };
  const std::vector<TopicTotal>& topics() const { return topics_; }

 private:
  static constexpr uint32_t kNoRow = UINT32_MAX;

  void AddBrokers(const Topology& topology, const BalanceGoals& goals);
  BrokerIndex AddBroker(NodeId id);
  void AddPartitions(const Topology& topology, const BalanceGoals& goals);
  void MeasureDisks(const Topology& topology);
  void Count(uint32_t p, int sign);
  // Returns the disk usage, as a fraction, after `bytes` are added.
  double DiskUsageAfter(BrokerIndex broker, double bytes) const {
    const PlacedBroker& b = brokers_[broker];
    return (b.other_bytes + b.load[static_cast<size_t>(Load::kBytes)] + bytes) / b.disk_bytes;
  }

  std::vector<PlacedBroker> brokers_;
  absl::flat_hash_map<NodeId, BrokerIndex> index_;
  std::vector<BrokerIndex> usable_;
  int racks_ = 0;
  NodeId first_unregistered_ = kNoNode;
  int64_t changes_ = 0;
  std::vector<PlacedPartition> partitions_;
  std::vector<BrokerList> held_;
  std::vector<TopicTotal> topics_;
  std::vector<uint32_t> row_of_topic_;
  std::vector<TopicCount> counts_;  // One row for each topic, and one column for each broker.
};

}  // namespace dohle::reconcile
