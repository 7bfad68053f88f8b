// Decides the registration and removal of brokers (KIP-631, KIP-858, KIP-966), and the registration and
// removal of controllers (KIP-919). The functions are pure.
#pragma once

#include <optional>

#include "broker/controller/broker_sessions.h"
#include "broker/controller/decision.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/broker_registration_response.h"
#include "lib/kafka/messages/controller_registration_request.h"
#include "lib/kafka/messages/controller_registration_response.h"
#include "lib/kafka/messages/unregister_broker_response.h"
#include "lib/kafka/messages/unregister_controller_response.h"

namespace dohle::controller {

// Validates a broker's registration. A new incarnation is first removed from the ISRs, and also from the
// eligible leader replicas if it did not shut down cleanly. Its broker epoch is the offset of the first
// record of the batch that contains the registration. A repeated registration of the same incarnation keeps
// its epoch. Responds with DUPLICATE_BROKER_REGISTRATION while another incarnation has a valid session,
// unless the request shows that this controller's own process has restarted. The other common errors are
// INCONSISTENT_CLUSTER_ID, UNSUPPORTED_VERSION for a finalized feature level that the broker does not
// support, and INVALID_REGISTRATION.
Decision<kafka::BrokerRegistrationResponse> RegisterBroker(const DecisionContext& context,
                                                           const BrokerSessions& sessions,
                                                           const kafka::BrokerRegistrationRequest& request);

// Removes `broker` from all ISRs and from the eligible leader replicas, and deletes its registration and its
// restart permit. Responds with BROKER_ID_NOT_REGISTERED if there is no such broker.
Decision<kafka::UnregisterBrokerResponse> UnregisterBroker(const DecisionContext& context, NodeId broker);

// Returns the request that registers the controller with `config`. Returns nullopt if `image` already has an
// identical registration, or if its metadata.version does not support controller registrations.
std::optional<kafka::ControllerRegistrationRequest> NeededRegistration(const MetadataImage& image,
                                                                       const ControllerConfig& config);
// Appends the registration of this controller if it is missing or out of date, and returns whether it did.
bool AppendOwnRegistration(const DecisionContext& context, RecordList* records);
// Registers another controller. Responds with UNSUPPORTED_VERSION if metadata.version is too old, and with
// INVALID_REGISTRATION if the request exceeds a limit.
Decision<kafka::ControllerRegistrationResponse> RegisterController(
    const DecisionContext& context, const kafka::ControllerRegistrationRequest& request);
// Deletes the registration of `controller`, which registers again if it is still running. Responds with
// INVALID_REQUEST for the active controller, with UNSUPPORTED_VERSION below metadata.version 4.4-IV2, and with
// CONTROLLER_ID_NOT_REGISTERED if there is no such controller.
Decision<kafka::UnregisterControllerResponse> UnregisterController(const DecisionContext& context,
                                                                   NodeId controller);

}  // namespace dohle::controller
