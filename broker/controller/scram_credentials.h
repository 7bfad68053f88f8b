// Decides changes to SCRAM credentials (KIP-554). The error codes and messages are Apache Kafka's.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/messages/alter_user_scram_credentials_request.h"
#include "lib/kafka/messages/alter_user_scram_credentials_response.h"

namespace dohle::controller {

// Returns one result for each user, sorted by name. A request may change only one credential of a user. The
// records hold the derived keys, never the salted password. The result borrows from `request`. This function
// is pure.
Decision<kafka::AlterUserScramCredentialsResponse> AlterUserScramCredentials(
    const DecisionContext& context, const kafka::AlterUserScramCredentialsRequest& request);

}  // namespace dohle::controller
