// Sends a client's private request through any broker to the active controller (see lib/kafka/private_request.h).
#pragma once

#include <string>

#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/private_request.h"

namespace dohle::kafka::client {

// Runs on the executor of `cluster`, and returns the body of the response. It fails like ClusterClient::Call(), with the
// error of the handler, or with kUnimplemented if the controller does not serve `api`.
env::Task<StatusOr<std::string>> CallPrivate(ClusterClient& cluster, PrivateApi api, std::string body);

}  // namespace dohle::kafka::client
