// Evens out the bytes that producers send to each broker and the bytes that consumers read from it. The
// functions are deterministic and do no I/O. They only change the Placement behind `leadership`. They do not
// check whether a new leader is down or cordoned, so all usable brokers must be running and not cordoned.
#pragma once

#include "operator/reconcile/decide/balancing/leadership.h"

namespace dohle::reconcile {

// Does nothing while the traffic of all brokers is within the tolerance. Otherwise, changes leaders until
// every broker deviates by at most kBalanceAim times the tolerance, and moves replicas only if that is not
// enough. If the partitions are too large for an even result, it stops when no change gains clearly more than
// the noise of the measurement.
void BalanceTraffic(Leadership& leadership);

// Like BalanceTraffic(), but uses only steps that keep the leaders of each topic as well spread as they are.
// It also acts while all brokers are within the tolerance. It may move replicas, except for those that the
// current rebalance has already moved.
void BalanceTrafficKeepingSpread(Leadership& leadership);

// Returns a measure of how far the brokers are outside kBalanceAim. It is 0 if all of them are within it.
double TrafficExcess(const Leadership& leadership);

}  // namespace dohle::reconcile
