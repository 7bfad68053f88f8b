#include "operator/reconcile/balancing/destination.h"

#include <algorithm>
#include <cmath>
#include <tuple>

#include "lib/base/check.h"

namespace dohle::reconcile {
namespace {

// Returns by how much an additional follower of `p` would push broker `to` outside its load bands.
double AddedImbalance(const Placement& placement, const LoadBands& bands, uint32_t p, BrokerIndex to) {
  const Loads amounts = placement.LoadOf(p, 1);
  double violations = 0;
  for (const Load load : {Load::kReplicas, Load::kBytes, Load::kBytesWritten}) {
    const auto i = static_cast<size_t>(load);
    const double current_load = placement.brokers()[to].load[i];
    const LoadBand& band = bands.BandOf(load, to);
    violations += band.Excess(current_load + amounts[i]) - band.Excess(current_load);
  }
  return violations;
}

}  // namespace

int WantedRacks(const Placement& placement, size_t replicas) {
  return std::min(static_cast<int>(replicas), placement.racks());
}

std::optional<BrokerIndex> FindBroker(const Placement& placement, const LoadBands& bands, uint32_t p,
                                      size_t position, int min_racks, DiskPolicy disk) {
  const PlacedPartition& partition = placement.partition(p);
  DOHLE_CHECK(position <= partition.assignment.size());
  BrokerList assignment = partition.assignment;
  if (position == assignment.size()) assignment.push_back(0);
  const int wanted = WantedRacks(placement, assignment.size());
  // The only replica of a partition is also its leader. It goes where the topic has the fewest leaders,
  // because spreading the leaders later would copy it again.
  const Placement::TopicCount* counts =
      assignment.size() == 1 ? placement.CountsOf(partition.topic) : nullptr;
  // The ranking criteria in order of priority. Smaller is better.
  using PlacementCost = std::tuple<int, int, int, int, double, double>;
  std::optional<BrokerIndex> best;
  PlacementCost best_cost;
  for (const BrokerIndex b : placement.usable()) {
    if (placement.brokers()[b].down || placement.brokers()[b].cordoned || Contains(partition.assignment, b))
      continue;
    const bool held = placement.Holds(p, b);
    const bool spare = placement.Fits(b, partition.bytes);
    if (!spare && (disk == DiskPolicy::kBelowLimit || !placement.FitsWithMinFree(b, partition.bytes)))
      continue;
    assignment[position] = b;
    const int racks = placement.DistinctRacks(assignment);
    if (racks < min_racks) continue;
    // Round the values, so that the order of floating-point additions cannot change the choice.
    const double violations = std::round(AddedImbalance(placement, bands, p, b) * 1e6);
    const double busy = std::round(bands.Utilization(placement, partition.topic, b) * 1e6);
    const int leaders = counts == nullptr ? 0 : counts[b].leaders;
    const PlacementCost cost = {
        std::max(0, wanted - racks), spare ? 0 : 1, held ? 0 : 1, leaders, violations, busy};
    if (best && cost >= best_cost) continue;
    best = b;
    best_cost = cost;
  }
  return best;
}

}  // namespace dohle::reconcile
