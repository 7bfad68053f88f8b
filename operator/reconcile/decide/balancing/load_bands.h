// Measures imbalance. Each load of each broker has an acceptable range, called a band. The imbalance is the
// sum of the amounts by which loads lie outside their bands, and a good move reduces it.
#pragma once

#include <algorithm>
#include <array>

#include "operator/reconcile/decide/balancing/fair_shares.h"
#include "operator/reconcile/decide/balancing/placement.h"

namespace dohle::reconcile {

// The acceptable range of one load on one broker, around the broker's fair `share`.
struct LoadBand {
  double share = 0, lower = 0, upper = 0;
  double weight = 1;         // The reciprocal of the mean load of all brokers.
  double inverse_upper = 1;  // The reciprocal of `upper`.

  // Returns how far `load` lies outside the band, as a fraction of the mean load.
  double Excess(double load) const { return std::max({load - upper, lower - load, 0.0}) * weight; }
};

class LoadBands {
 public:
  // Creates bands of the relative width `tolerance` around each broker's current fair share (fair_shares.h).
  // For counts, the band always includes the share rounded up and rounded down.
  LoadBands(const Placement& placement, const BalanceGoals& goals, double tolerance);

  // Returns the band of a usable broker.
  const LoadBand& BandOf(Load load, BrokerIndex broker) const {
    return bands_[broker][static_cast<size_t>(load)];
  }
  // Total() returns the sum of a load over all brokers. Scale() returns its mean per usable broker, but at
  // least 1.
  double Total(Load load) const { return totals_[static_cast<size_t>(load)]; }
  double Scale(Load load) const { return scales_[static_cast<size_t>(load)]; }

  // Returns the maximum number of replicas of `topic` that a usable broker should hold. The limit depends on
  // the broker's "kind". Brokers are of the same kind if their racks have the same number of usable brokers,
  // because they then have the same fair share (see FairShares::KindOf()).
  double MaxReplicas(uint32_t topic, BrokerIndex broker) const {
    return max_replicas_[topic * shares_.kinds() + shares_.KindOf(broker)];
  }

  // Returns true if some usable broker is outside a band for its number of replicas, their bytes or their
  // write rate, or if it has too many replicas of one topic.
  bool ReplicasOutsideBands(const Placement& placement) const;
  // Returns whether the number of partitions that a usable broker leads is outside its band.
  bool LeadersOutsideBands(const Placement& placement) const;

  // Returns by how much the imbalance falls when a follower of partition `p` leaves `broker` (`less` is 1) or
  // arrives there (`less` is -1). A negative result means that the imbalance rises. The gain of a move is the
  // sum of the gains of its departure and its arrival.
  double ReplicaGain(const Placement& placement, uint32_t p, BrokerIndex broker, double less) const;
  // Returns by how much the imbalance in the number of leaders falls when one leadership moves from `from` to
  // `to`.
  double LeaderGain(const Placement& placement, BrokerIndex from, BrokerIndex to) const;
  // Like LeaderGain(), but ignores the bands. The result is positive if the transfer brings the two brokers'
  // numbers of leaders closer together.
  double EvenLeaderGain(const Placement& placement, BrokerIndex from, BrokerIndex to) const;
  // Returns the utilization of a broker, where 1 means that its loads are at the top of their bands on
  // average. It breaks ties between otherwise equal brokers.
  double Utilization(const Placement& placement, uint32_t topic, BrokerIndex broker) const;

 private:
  // Returns the gain of reducing one load of `broker` by `amount`, which may be negative.
  double OneGain(Load load, const Placement& placement, double amount, BrokerIndex broker) const {
    const LoadBand& band = BandOf(load, broker);
    const double now = placement.brokers()[broker].load[static_cast<size_t>(load)];
    return band.Excess(now) - band.Excess(now - amount);
  }
  void MeasureTopics(const Placement& placement, double tolerance);

  FairShares shares_;
  Loads totals_ = {}, scales_ = {};
  std::vector<std::array<LoadBand, kLoadKinds>> bands_;  // Indexed by broker.
  std::vector<float> max_replicas_;                      // Indexed by topic and then by kind of broker.
  double topic_weight_ = 0;
};

}  // namespace dohle::reconcile
