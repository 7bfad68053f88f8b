// Derives the client traffic of every partition of one Cluster from samples of the brokers' metrics. The balance
// planner and the replication throttle use the result. The class does no I/O and is not thread-safe.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/decide/balancing/traffic_history.h"
#include "operator/reconcile/observe/scraping/cluster_sample.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// The shortest time between two samples, called rounds, that are added to the TrafficHistory. It is a little
// less than kClusterResync, so that every periodic pass over an idle Cluster adds a round. The actual
// interval grows with the number of partitions (resync_interval.h).
inline constexpr absl::Duration kTrafficRoundInterval = absl::Seconds(8);

// Appends the traffic rates of the partitions that `broker` leads to `rates`. A partition is skipped if the
// broker did not lead it at both ends of the interval, or if its counters were reset.
void AddPartitionRates(const BrokerInterval& broker, std::vector<TrafficSample>* rates);

class BrokerTraffic {
 public:
  // Adds a round if one is due and `sample` is new, and then fills in the traffic of `topology` (see
  // TrafficHistory::Fill()). `sample` may be null. `pods` are the Pods of the brokers. The partitions of a
  // broker that did not respond keep their rates.
  void Update(SampleRef sample, env::MonotonicTime now, std::span<const PodState> pods, Topology* topology);

 private:
  std::string cluster_id_;
  env::MonotonicTime due_;
  SampleWindow window_;
  TrafficHistory history_;
};

}  // namespace dohle::reconcile
