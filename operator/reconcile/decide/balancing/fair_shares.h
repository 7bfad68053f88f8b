// Computes each broker's fair share of a load when replicas must be spread over racks. If a partition has a
// replica in every rack, a small rack receives as many replicas as a large one, so each of its brokers
// carries more. Partitions with fewer replicas than there are racks compensate for this as far as possible.
#pragma once

#include <cstddef>
#include <vector>

#include "operator/reconcile/decide/balancing/placement.h"

namespace dohle::reconcile {

class FairShares {
 public:
  explicit FairShares(const Placement& placement);

  // Brokers in racks of the same size have the same share and form one "kind". These return the number of
  // kinds and the kind of a usable broker.
  size_t kinds() const { return kinds_; }
  size_t KindOf(BrokerIndex broker) const { return kind_of_[broker]; }

  // Returns the load of one broker of each kind when the load is as even as the racks allow. `loads[r]` is
  // the load of one replica, summed over all partitions that have r replicas.
  std::vector<double> Of(const std::vector<double>& loads) const;

 private:
  // Returns how many of a partition's `replicas` replicas the `racks` largest racks can hold at most.
  double MaxReplicasInRacks(size_t racks, size_t replicas) const;

  size_t kinds_ = 1;
  std::vector<size_t> kind_of_;              // Indexed by broker.
  std::vector<size_t> kind_of_rack_;         // Indexed by rack, with the largest rack first.
  std::vector<double> brokers_up_to_ = {0};  // Element n is the number of brokers in the n largest racks.
};

}  // namespace dohle::reconcile
