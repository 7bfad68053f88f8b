#include "operator/reconcile/decide/balancing/fair_shares.h"

#include <algorithm>
#include <functional>
#include <map>

namespace dohle::reconcile {

FairShares::FairShares(const Placement& placement) : kind_of_(placement.brokers().size()) {
  std::map<uint16_t, size_t> size_of;
  for (const BrokerIndex b : placement.usable()) ++size_of[placement.brokers()[b].rack];
  std::vector<size_t> sizes;
  for (const auto& [rack, size] : size_of) sizes.push_back(size);
  std::sort(sizes.begin(), sizes.end(), std::greater<>());
  std::map<size_t, size_t> kind_of_size;
  for (const size_t size : sizes) {
    const auto kind = kind_of_size.try_emplace(size, kind_of_size.size()).first;
    kind_of_rack_.push_back(kind->second);
    brokers_up_to_.push_back(brokers_up_to_.back() + static_cast<double>(size));
  }
  kinds_ = std::max<size_t>(1, kind_of_size.size());
  for (const BrokerIndex b : placement.usable())
    kind_of_[b] = kind_of_size.at(size_of.at(placement.brokers()[b].rack));
}

double FairShares::MaxReplicasInRacks(size_t racks, size_t replicas) const {
  const double brokers = brokers_up_to_.back(), brokers_in_racks = brokers_up_to_[racks];
  const auto wanted = static_cast<double>(replicas);
  if (wanted >= brokers) return wanted * brokers_in_racks / brokers;
  if (replicas <= kind_of_rack_.size()) return static_cast<double>(std::min(racks, replicas));
  // Each of the other racks holds at least one replica.
  return std::min(brokers_in_racks, wanted - static_cast<double>(kind_of_rack_.size() - racks));
}

// The algorithm finds the set of racks that can take the least load per broker, and gives it exactly that
// load. It then repeats this with the other racks and the remaining load. Among all sets of m racks, the m
// largest are the most constrained. The shares are therefore the slopes of the lower convex hull of the
// points (brokers in the m largest racks, maximum load of those racks).
std::vector<double> FairShares::Of(const std::vector<double>& loads) const {
  const size_t racks = kind_of_rack_.size();
  std::vector<double> maximum(racks + 1);
  for (size_t m = 1; m <= racks; ++m) {
    for (size_t r = 1; r < loads.size(); ++r)
      maximum[m] += loads[r] == 0 ? 0 : loads[r] * MaxReplicasInRacks(m, r);
  }
  std::vector<double> shares(kinds_);
  for (size_t from = 0; from < racks;) {
    size_t to = racks;
    double minimum = (maximum[racks] - maximum[from]) / (brokers_up_to_[racks] - brokers_up_to_[from]);
    for (size_t m = racks - 1; m > from; --m) {
      const double slope = (maximum[m] - maximum[from]) / (brokers_up_to_[m] - brokers_up_to_[from]);
      if (slope >= minimum * (1 - 1e-9)) continue;
      minimum = slope;
      to = m;
    }
    for (size_t m = from; m < to; ++m) shares[kind_of_rack_[m]] = minimum;
    from = to;
  }
  return shares;
}

}  // namespace dohle::reconcile
