// Decides the heartbeats of registered brokers: fencing, unfencing, controlled shutdown, and failed or
// cordoned log directories (KIP-631, KIP-841, KIP-858, KIP-1066). The functions are pure.
#pragma once

#include "broker/controller/broker_sessions.h"
#include "broker/controller/decision.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"

namespace dohle::controller {

struct HeartbeatDecision : Decision<kafka::BrokerHeartbeatResponse> {
  // If true, the caller must pass the offset of the last record to
  // BrokerSessions::SetControlledShutdownOffset().
  bool moves_leaders = false;
  // True if the broker was unfenced, but the resulting elections did not fit into one batch. The caller must
  // then run ElectForLeaderless().
  bool has_more_elections = false;
};
// Decides whether a heartbeat fences, unfences or shuts down the broker, and records its offline and cordoned
// log directories. `registration_offset` is the offset of the broker's registration record. The broker is
// unfenced only after it has applied that record. Responds with STALE_BROKER_EPOCH if the broker is not
// registered with the epoch of the request, with INVALID_REQUEST if it lists too many directories, and with
// NOT_CONTROLLER if the broker has read beyond the end of this log. If `must_fence` is true, the broker is treated
// as if it had asked to be fenced.
HeartbeatDecision DecideHeartbeat(const DecisionContext& context, const BrokerSessions& sessions,
                                  Offset registration_offset, const kafka::BrokerHeartbeatRequest& request,
                                  bool must_fence = false);

// Returns true if every partition of `broker` can have a clean leader and min.insync.replicas without that broker.
bool IsDispensable(const DecisionContext& context, NodeId broker);

// Appends the records that remove the registered `broker` from all ISRs and fence it. Returns false if they
// do not fit into one batch, and the caller must then call it again after the write. The fencing record comes
// last, so that a new controller repeats the work if the current one fails halfway.
[[nodiscard]] bool FenceBroker(const DecisionContext& context, NodeId broker, RecordList* records);

}  // namespace dohle::controller
