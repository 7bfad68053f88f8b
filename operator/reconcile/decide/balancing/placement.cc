#include "operator/reconcile/decide/balancing/placement.h"

#include <algorithm>
#include <limits>
#include <set>

#include "lib/base/check.h"
#include "operator/reconcile/decide/balancing/disks.h"

namespace dohle::reconcile {
namespace {

PlacedPartition::Mobility MobilityOf(const PartitionInfo& p) {
  if (p.reassigned()) return PlacedPartition::Mobility::kReturnOnly;
  // An offline or under-replicated partition needs its brokers' bandwidth to recover, so it is not moved for
  // load.
  const bool healthy = p.leader != kNoNode && p.in_sync.size() == p.replicas.size();
  return healthy ? PlacedPartition::Mobility::kMovable : PlacedPartition::Mobility::kPinned;
}

// Returns the rates below which a partition counts as idle. Without this limit, a tiny amount of traffic,
// such as offset commits, would keep a partition from moving whenever the traffic goal cannot be met. The
// ignored traffic of all partitions together is at most a tenth of the tolerance.
ClientTraffic NegligibleTraffic(const Topology& topology, double tolerance) {
  ClientTraffic limit;
  const double fraction =
      0.1 * tolerance / static_cast<double>(std::max<size_t>(topology.partitions.size(), 1));
  for (const PartitionInfo& info : topology.partitions) {
    limit.in_bytes_per_second += fraction * info.steady_traffic.in_bytes_per_second;
    limit.out_bytes_per_second += fraction * info.steady_traffic.out_bytes_per_second;
  }
  return limit;
}

}  // namespace

Placement::Placement(const Topology& topology, const BalanceGoals& goals) {
  AddBrokers(topology, goals);
  AddPartitions(topology, goals);
  MeasureDisks(topology);
}

BrokerIndex Placement::AddBroker(NodeId id) {
  const auto [it, added] = index_.try_emplace(id, static_cast<BrokerIndex>(brokers_.size()));
  if (added) {
    DOHLE_CHECK(brokers_.size() < kMaxBrokers);
    brokers_.push_back({.id = id});
  }
  return it->second;
}

void Placement::AddBrokers(const Topology& topology, const BalanceGoals& goals) {
  absl::flat_hash_map<std::string, uint16_t> rack_of;
  std::set<uint16_t> usable_racks;
  for (const BrokerInfo& info : topology.brokers) {
    const BrokerIndex index = AddBroker(info.id);
    PlacedBroker& broker = brokers_[index];
    broker.down = info.fenced;
    broker.cordoned = info.cordoned;
    broker.drained = Has(goals.drained, info.id);
    broker.usable = (goals.brokers.empty() || Has(goals.brokers, info.id)) && !broker.drained;
    broker.rack = rack_of.try_emplace(info.rack, static_cast<uint16_t>(rack_of.size())).first->second;
    if (!broker.usable) continue;
    usable_.push_back(index);
    usable_racks.insert(broker.rack);
  }
  racks_ = static_cast<int>(usable_racks.size());
  const auto unknown = std::ranges::find_if(goals.brokers, [&](NodeId id) { return !index_.contains(id); });
  if (unknown != goals.brokers.end()) first_unregistered_ = *unknown;
  // The rack of an unregistered broker is unknown, so each one gets a rack of its own.
  auto next_rack = static_cast<uint16_t>(rack_of.size());
  for (const PartitionInfo& info : topology.partitions) {
    for (const NodeId id : info.replicas) {
      if (index_.contains(id)) continue;
      PlacedBroker& broker = brokers_[AddBroker(id)];
      broker.rack = next_rack++;
      broker.drained = Has(goals.drained, id);
    }
  }
}

void Placement::AddPartitions(const Topology& topology, const BalanceGoals& goals) {
  topics_.resize(topology.topics.size());
  for (uint32_t p = 0; p < topology.partitions.size(); ++p) {
    TopicTotal& total = topics_[topology.partitions[p].topic];
    if (total.partitions++ == 0) total.first = p;
  }
  row_of_topic_.assign(topics_.size(), kNoRow);
  uint32_t rows = 0;
  for (size_t t = 0; t < topics_.size(); ++t) {
    if (topics_[t].partitions > 1) row_of_topic_[t] = rows++;
  }
  counts_.resize(size_t{rows} * brokers_.size());
  partitions_.resize(topology.partitions.size());
  held_.resize(topology.partitions.size());
  const ClientTraffic negligible = NegligibleTraffic(topology, goals.tolerance);
  for (uint32_t p = 0; p < topology.partitions.size(); ++p) {
    const PartitionInfo& info = topology.partitions[p];
    const TopicInfo& topic = topology.topics[info.topic];
    PlacedPartition& partition = partitions_[p];
    for (const NodeId id : info.replicas) {
      held_[p].push_back(index_.at(id));
      if (!Has(info.removing, id)) partition.assignment.push_back(index_.at(id));
    }
    partition.topic = info.topic;
    partition.mobility = MobilityOf(info);
    if (const auto moved = goals.moved.find({topic.name, info.index}); moved != goals.moved.end()) {
      for (const NodeId id : moved->second) {
        if (index_.contains(id)) partition.arrived.push_back(index_.at(id));
      }
    }
    partition.bytes = static_cast<double>(std::max<int64_t>(info.bytes - info.tail_bytes, 0));
    const auto [in, out] = info.steady_traffic;
    partition.bytes_in = in < negligible.in_bytes_per_second ? 0 : in;
    partition.bytes_out = out < negligible.out_bytes_per_second ? 0 : out;
    Count(p, 1);
  }
}

void Placement::MeasureDisks(const Topology& topology) {
  std::vector<double> held_bytes(brokers_.size());
  for (uint32_t p = 0; p < partitions_.size(); ++p) {
    for (const BrokerIndex b : held_[p]) held_bytes[b] += partitions_[p].bytes;
  }
  for (PlacedBroker& broker : brokers_) broker.disk_bytes = std::numeric_limits<double>::infinity();
  if (ShareDisk(topology)) return;
  for (const BrokerInfo& info : topology.brokers) {
    const BrokerIndex b = index_.at(info.id);
    if (info.disk_bytes <= 0) continue;
    brokers_[b].disk_bytes = static_cast<double>(info.disk_bytes);
    if (info.disk_free_bytes < 0) continue;
    const auto used = static_cast<double>(info.disk_bytes - info.available_bytes());
    brokers_[b].other_bytes = std::max(0.0, used - held_bytes[b]);
  }
}

Loads Placement::LoadOf(uint32_t p, size_t position) const {
  const PlacedPartition& partition = partitions_[p];
  Loads loads = {1, partition.bytes, partition.bytes_in, 0, 0, 0};
  if (position == 0) {
    loads[Of(Load::kBytesIn)] = partition.bytes_in;
    loads[Of(Load::kBytesOut)] = partition.bytes_out;
    loads[Of(Load::kLeaders)] = 1;
  }
  return loads;
}

void Placement::Count(uint32_t p, int sign) {
  const PlacedPartition& partition = partitions_[p];
  const uint32_t row = row_of_topic_[partition.topic];
  topics_[partition.topic].replicas += sign * static_cast<int32_t>(partition.assignment.size());
  for (size_t position = 0; position < partition.assignment.size(); ++position) {
    const BrokerIndex b = partition.assignment[position];
    const Loads loads = LoadOf(p, position);
    for (size_t i = 0; i < kLoadKinds; ++i) brokers_[b].load[i] += sign * loads[i];
    if (row == kNoRow) continue;
    TopicCount& count = counts_[size_t{row} * brokers_.size() + b];
    count.replicas += sign;
    if (position == 0) count.leaders += sign;
    DOHLE_CHECK(count.leaders >= 0 && count.replicas >= 0);
  }
}

void Placement::SetAssignment(uint32_t p, const BrokerList& assignment, MoveReason reason) {
  DOHLE_CHECK(!assignment.empty());
  Count(p, -1);
  partitions_[p].assignment = assignment;
  Count(p, 1);
  ++changes_;
  if (partitions_[p].reason == MoveReason::kNone) partitions_[p].reason = reason;
}

void Placement::Move(uint32_t p, size_t position, BrokerIndex to, MoveReason reason) {
  BrokerList assignment = partitions_[p].assignment;
  DOHLE_CHECK(position < assignment.size() && !Contains(assignment, to));
  assignment[position] = to;
  SetAssignment(p, assignment, reason);
}

void Placement::Prefer(uint32_t p, size_t position, MoveReason reason) {
  BrokerList assignment = partitions_[p].assignment;
  DOHLE_CHECK(position < assignment.size());
  std::swap(assignment[0], assignment[position]);
  SetAssignment(p, assignment, reason);
}

void Placement::CommitMoves() {
  for (PlacedBroker& broker : brokers_) broker.load = {};
  for (uint32_t p = 0; p < partitions_.size(); ++p) {
    held_[p] = partitions_[p].assignment;
    for (size_t position = 0; position < held_[p].size(); ++position) {
      const Loads loads = LoadOf(p, position);
      for (size_t i = 0; i < kLoadKinds; ++i) brokers_[held_[p][position]].load[i] += loads[i];
    }
  }
}

int Placement::DistinctRacks(const BrokerList& assignment) const {
  int distinct = 0;
  for (size_t i = 0; i < assignment.size(); ++i) {
    bool first = true;
    for (size_t j = 0; j < i && first; ++j)
      first = brokers_[assignment[j]].rack != brokers_[assignment[i]].rack;
    distinct += first ? 1 : 0;
  }
  return distinct;
}

LoadSpreads Placement::Spreads() const {
  LoadSpreads spreads;
  for (size_t i = 0; i < kLoadKinds && !usable_.empty(); ++i) {
    LoadSpread& spread = spreads[i];
    spread.min = std::numeric_limits<double>::infinity();
    for (const BrokerIndex b : usable_) {
      const double load = brokers_[b].load[i];
      spread.min = std::min(spread.min, load);
      spread.max = std::max(spread.max, load);
      spread.mean += load / static_cast<double>(usable_.size());
    }
  }
  return spreads;
}

}  // namespace dohle::reconcile
