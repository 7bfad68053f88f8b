// Pure functions that compute the replication throttle (KIP-73), which keeps copies from disturbing clients.
// The throttle consists of one rate for all brokers and of the set of topics that are being copied.
//
// The rate is set as a cluster-wide dynamic default, so that a broker that is down cannot keep a stale value.
// The operator records which defaults it has set (config/live_config_plan.h). With its own rate, it
// throttles all replicas of a topic with `*`.
//
// If an administrator has set the cluster-wide rate, the operator keeps that rate and only chooses the
// throttled replicas. A topic's `*` could then come from the administrator, so the operator writes explicit
// lists that begin with kOperatorListMarker. Any other list was set by another tool and is left unchanged.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

// All rates apply to one broker.
struct ThrottleGoals {
  // The throttle that the spec requests. If it is 0, the throttle is derived from the rates below.
  int64_t bytes_per_second = 0;
  // The capacity of a broker's network in each direction. If it is 0, no throttle is derived.
  int64_t broker_bytes_per_second = 0;
  // The traffic of the busiest broker without the copies. It is 0 if the cluster is idle or unmeasured.
  double busiest_bytes_per_second = 0;
  // The rate at which producers add to the partitions that are being copied. It is 0 if unmeasured.
  double copied_bytes_per_second = 0;
  // The throttle that is in effect, or 0 if there is none.
  int64_t set_bytes_per_second = 0;
};

// Returns the throttle in bytes per second for each broker and direction, or 0 for no throttle.
//
// An automatic throttle is 80% of the network capacity that the busiest broker leaves unused. It has three
// lower bounds:
// - 20% of the busiest broker's load. The capacity may be underestimated, and new brokers can relieve a
//   saturated broker only after they have their replicas.
// - Twice the produce rate of the copied partitions, so that the copies can finish.
// - 1 MiB/s.
//
// The result is rounded down to two significant digits. Loads fluctuate constantly, so the current throttle
// is kept unless the new one differs by 25% or more.
int64_t ThrottleRate(const ThrottleGoals& goals);

// Returns the bytes per second that the busiest broker receives or sends, whichever is more. This covers
// clients and the replication to existing replicas, but not the replicas that are being added. It uses the
// recent traffic.
double MaxBrokerTraffic(const Topology& topology);

// Returns the bytes per second that producers add to the replicas that are being copied, for the broker that
// receives or sends most of them. It uses the recent traffic.
double MaxCopiedProduceRate(const Topology& topology);

// Returns the dynamic broker defaults that set the given throttle, or an empty map for 0.
std::map<std::string, std::string> ThrottleConfigs(int64_t bytes_per_second);
// Returns the throttle in the dynamic defaults `configs`, or 0 if none is set. A value that is not a positive
// number still counts as a throttle, and the result is then 1.
int64_t ThrottleOf(const std::map<std::string, std::string>& configs);

// Returns the topics to which a reassignment is adding replicas, no matter who started it.
std::set<std::string> CopiedTopics(const Topology& topology);

// Returns the topics whose replicas a broker is copying again after it has lost a disk. Such a loss is
// assumed if an unfenced broker lacks more than half of its data and more than 256 MiB. A topic that is
// already throttled stays in the result until its replicas are in sync.
//
// A broker that was only down for a while is not throttled, because it would never catch up if the throttle
// were below the produce rate.
std::set<std::string> RefilledTopics(const Topology& topology);

// Returns the changes that throttle exactly the existing topics in `copied`. The result is empty while
// Topology::throttled_topics is unknown.
AlterConfigs ThrottleTopics(const Topology& topology, const std::set<std::string>& copied);

// The variant of ThrottleTopics() for the case that another tool has set the cluster-wide rate. It writes
// explicit lists of replicas instead of `*`. For a topic in `copied`, the list covers the partitions whose
// replicas are still catching up. For a topic in `upcoming`, the moves are not known yet, so the list covers
// all partitions on all brokers, up to the size limit of a configuration value.
AlterConfigs ThrottleListedReplicas(const Topology& topology, const std::set<std::string>& copied,
                                    const std::set<std::string>& upcoming);

// Describes the throttles that other tools have set, and that limit the speed of the copies in progress.
struct ForeignThrottles {
  // A warning that names these throttles and explains how to remove them. It is empty if there are none.
  std::string warning;
  int64_t lowest_rate = 0;  // The lowest of their rates in bytes per second, or 0.
};
// `foreign_default` is true if another tool has set the cluster-wide rate.
ForeignThrottles FindForeignThrottles(const Topology& topology, bool foreign_default);

}  // namespace dohle::reconcile
