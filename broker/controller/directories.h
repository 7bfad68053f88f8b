// Decides AssignReplicasToDirs requests, with which a broker reports the log directory of each of its
// replicas (KIP-858). The function is pure.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_request.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_response.h"

namespace dohle::controller {

// Rejects the whole request if the sender's broker epoch is not the registered one, or if metadata.version
// does not support directories. Otherwise, each partition gets its own result. A replica that is assigned to
// an offline directory also leaves the ISR and loses its leadership (see BrokerChange::removed).
Decision<kafka::AssignReplicasToDirsResponse> AssignReplicasToDirs(
    const DecisionContext& context, const kafka::AssignReplicasToDirsRequest& request);

}  // namespace dohle::controller
