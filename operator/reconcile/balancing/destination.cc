#include "operator/reconcile/balancing/destination.h"

#include <algorithm>
#include <cmath>
#include <tuple>

namespace dohle::reconcile {
namespace {

// Returns by how much an additional follower of `p` would push broker `to` outside its load bands.
double Harm(const Placement& placement, const LoadBands& bands, uint32_t p, BrokerIndex to) {
  const Loads amounts = placement.LoadOf(p, 1);
  double harm = 0;
  for (const Load load : {Load::kReplicas, Load::kBytes, Load::kBytesWritten}) {
    const auto i = static_cast<size_t>(load);
    const double there = placement.brokers()[to].load[i];
    const LoadBand& band = bands.BandOf(load, to);
    harm += band.Excess(there + amounts[i]) - band.Excess(there);
  }
  return harm;
}

}  // namespace

int WantedRacks(const Placement& placement, size_t replicas) {
  return std::min(static_cast<int>(replicas), placement.racks());
}

std::optional<BrokerIndex> FindBroker(const Placement& placement, const LoadBands& bands, uint32_t p,
                                      size_t seat, int least_racks, DiskUse disk) {
  const PlacedPartition& partition = placement.partition(p);
  Seats seats = partition.seats;
  if (seat == seats.size()) seats.push_back(0);
  const int wanted = WantedRacks(placement, seats.size());
  // The only replica of a partition is also its leader. It goes where the topic has the fewest leaders,
  // because spreading the leaders later would copy it again.
  const Placement::TopicCount* counts = seats.size() == 1 ? placement.CountsOf(partition.topic) : nullptr;
  // The ranking criteria in order of priority. Smaller is better.
  using Badness = std::tuple<int, int, int, int, double, double>;
  std::optional<BrokerIndex> best;
  Badness least;
  for (const BrokerIndex b : placement.usable()) {
    if (placement.brokers()[b].down || placement.brokers()[b].cordoned || Contains(partition.seats, b))
      continue;
    const bool held = placement.Holds(p, b);
    const bool spare = placement.Fits(b, partition.bytes);
    if (!spare && (disk == DiskUse::kSpare || !placement.FitsAtAll(b, partition.bytes))) continue;
    seats[seat] = b;
    const int racks = placement.DistinctRacks(seats);
    if (racks < least_racks) continue;
    // Round the values, so that the order of floating-point additions cannot change the choice.
    const double harm = std::round(Harm(placement, bands, p, b) * 1e6);
    const double busy = std::round(bands.Busyness(placement, partition.topic, b) * 1e6);
    const int leaders = counts == nullptr ? 0 : counts[b].leaders;
    const Badness badness = {std::max(0, wanted - racks), spare ? 0 : 1, held ? 0 : 1, leaders, harm, busy};
    if (best && badness >= least) continue;
    best = b;
    least = badness;
  }
  return best;
}

}  // namespace dohle::reconcile
