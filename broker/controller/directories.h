// Decides AssignReplicasToDirs requests, with which a broker reports the log directory of each of its
// replicas (KIP-858). The function is pure.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_request.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_response.h"

namespace dohle::controller {

Decision<kafka::AssignReplicasToDirsResponse> AssignReplicasToDirs(
    const DecisionContext& context, const kafka::AssignReplicasToDirsRequest& request);

}  // namespace dohle::controller
