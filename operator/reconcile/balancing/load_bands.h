// How far loads are out of balance, as one figure that gets smaller by a good move. Pure.
#pragma once

#include <algorithm>
#include <array>

#include "operator/reconcile/balancing/fair_shares.h"
#include "operator/reconcile/balancing/placement.h"

namespace dohle::reconcile {

// Between which loads a broker may be. What lies outside counts in shares of the mean of all brokers.
struct LoadBand {
  double share = 0, lower = 0, upper = 0;
  double weight = 1;   // 1 / what a broker has in the mean
  double of_most = 1;  // 1 / upper: with it a load is a share of what a broker may have

  double Excess(double load) const { return std::max({load - upper, lower - load, 0.0}) * weight; }
};

class LoadBands {
 public:
  // Within `tolerance` around what is each broker's share now (fair_shares.h). Counts may always be the share
  // rounded either way.
  LoadBands(const Placement& placement, const BalanceGoals& goals, double tolerance);

  // Of a usable broker.
  const LoadBand& BandOf(Load load, BrokerIndex broker) const {
    return bands_[broker][static_cast<size_t>(load)];
  }
  // Of all, and what of it a broker has in the mean, 1 at least.
  double Total(Load load) const { return totals_[static_cast<size_t>(load)]; }
  double Scale(Load load) const { return scales_[static_cast<size_t>(load)]; }

  // Most replicas of a topic that a usable broker may have.
  double MostReplicas(uint32_t topic, BrokerIndex broker) const {
    return most_replicas_[topic * shares_.kinds() + shares_.KindOf(broker)];
  }

  // Returns whether the replicas of a usable broker are outside a band: by number, bytes, writes or topic.
  bool ReplicasOut(const Placement& placement) const;
  // Returns whether the number of partitions that a usable broker leads is outside its band.
  bool LeadersOut(const Placement& placement) const;

  // How much better it is when a replica goes to another broker, in shares of a mean broker; below 0: worse.
  // Counting what it puts on a broker wherever it is, as the sum of its leaving and its coming: many brokers
  // are looked at for each that it may leave.
  double LeavingGain(const Placement& placement, uint32_t p, BrokerIndex from) const;
  double ComingGain(const Placement& placement, uint32_t p, BrokerIndex to) const;
  // Returns the same for the number of leaders, when one leadership goes from `from` to `to`.
  double LeaderGain(const Placement& placement, BrokerIndex from, BrokerIndex to) const;
  // Like LeaderGain, but it also rewards getting closer to the mean within the bands.
  double EvenLeaderGain(const Placement& placement, BrokerIndex from, BrokerIndex to) const;
  // How busy a broker is, 1 = as the mean; for choosing among brokers that are as good.
  double Busyness(const Placement& placement, uint32_t topic, BrokerIndex broker) const;

 private:
  // Of so much less there; below 0: so much more.
  double OneGain(Load load, const Placement& placement, double amount, BrokerIndex broker) const {
    const LoadBand& band = BandOf(load, broker);
    const double now = placement.brokers()[broker].load[static_cast<size_t>(load)];
    return band.Excess(now) - band.Excess(now - amount);
  }
  // `less`: 1 = the broker gives a replica away, -1 = it gets one.
  double ReplicaGain(const Placement& placement, uint32_t p, BrokerIndex broker, double less) const;
  void MeasureTopics(const Placement& placement, double tolerance);

  FairShares shares_;
  Loads totals_ = {}, scales_ = {};
  std::vector<std::array<LoadBand, kLoadKinds>> bands_;  // by broker
  std::vector<float> most_replicas_;                     // by topic and kind of broker
  double topic_weight_ = 0;
};

}  // namespace dohle::reconcile
