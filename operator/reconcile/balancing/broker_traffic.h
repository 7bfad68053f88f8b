// Measures the client traffic of every partition of every Cluster by reading the brokers' metrics pages. The
// balance planner and the replication throttle use the result. All calls must come from one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "operator/reconcile/balancing/traffic_history.h"
#include "operator/reconcile/balancing/traffic_page.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Reads the metrics page of the broker at a Pod's address.
using TrafficFetcher = std::function<env::Task<StatusOr<TrafficPage>>(std::string pod_ip)>;

// Returns a TrafficFetcher that uses HTTP. Both arguments must outlive the result.
TrafficFetcher MakeHttpTrafficFetcher(env::Transport& transport, env::Executor& executor);

// The shortest time between two rounds of reading. It is a little less than kClusterResync, so that every
// reconcile of an idle Cluster takes a sample. It grows with the number of partitions (resync_interval.h),
// which bounds the number of bytes that are read per second.
inline constexpr absl::Duration kTrafficSampleInterval = absl::Seconds(8);
// The second round may follow sooner, because the throttle has no rates until then.
inline constexpr absl::Duration kFirstTrafficSampleInterval = absl::Milliseconds(900);

class BrokerTraffic {
 public:
  // If `fetch` is empty, all partitions count as idle. `clock` must outlive this object.
  BrokerTraffic(TrafficFetcher fetch, const env::Clock& clock) : fetch_(std::move(fetch)), clock_(clock) {}

  // Reads the pages of the brokers that serve if a round is due, and then fills in the traffic of `topology`
  // (TrafficHistory::Fill). The partitions of a broker that does not answer keep their rates. `topology` must
  // outlive the task, and only one task may run for a Cluster at a time.
  env::Task<void> Measure(k8s::ObjectName cluster, std::vector<PodState> pods, Topology* topology);
  void Forget(const k8s::ObjectName& cluster) { clusters_.erase(cluster); }

 private:
  struct Reading {
    env::MonotonicTime time;
    TrafficPage page;
  };
  struct Cluster {
    std::string id;  // The Kafka cluster id.
    env::MonotonicTime due;
    std::map<std::string, Reading> readings;  // The last page of each broker, by the uid of its Pod.
    std::vector<TrafficSample> samples;       // The samples of the round in progress.
    TrafficHistory history;
  };
  env::Task<void> Read(PodState pod, std::shared_ptr<Cluster> cluster);

  const TrafficFetcher fetch_;
  const env::Clock& clock_;
  std::map<k8s::ObjectName, std::shared_ptr<Cluster>> clusters_;
};

}  // namespace dohle::reconcile
