// Evens out the replicas, their bytes and the number of leaders, with as few moves as possible. Pure.
//
// These goals rank below client traffic and the spreading of each topic's leaders. A leader changes only
// where `leadership` allows it. `leadership` must be a view of `placement`. The functions do not check
// whether a destination is down or cordoned, so all usable brokers must be running and not cordoned.
#pragma once

#include "operator/reconcile/decide/balancing/leadership.h"
#include "operator/reconcile/decide/balancing/load_bands.h"
#include "operator/reconcile/decide/balancing/placement.h"

namespace dohle::reconcile {

// Moves replicas until all brokers are within the bands for the number of replicas, their bytes, the writes
// to them and the replicas of each topic, or until no move is worth the bytes that it copies.
void BalanceReplicas(const LoadBands& bands, const Leadership& leadership, Placement& placement);

// Evens out the number of leaders by choosing among the existing replicas, which copies nothing.
void BalanceLeaders(const LoadBands& bands, const Leadership& leadership, Placement& placement);

// Evens out the number of leaders by moving leader replicas to other brokers, for the cases in which
// BalanceLeaders() was not enough. It never worsens the result of BalanceReplicas().
void BalanceLeadersByMoves(const LoadBands& bands, const Leadership& leadership, Placement& placement);

}  // namespace dohle::reconcile
