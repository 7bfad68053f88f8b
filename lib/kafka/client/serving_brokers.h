// Finds the brokers to which a request for all brokers should be sent.
#pragma once

#include "lib/kafka/client/cluster_client.h"

namespace dohle::kafka::client {

// Refreshes the view of the cluster, and returns it without the brokers that are known to be fenced. Dohle lists a
// stopped broker in Metadata responses for some seconds, and a request to it would fail or time out. The function
// must run on the executor of `client`, and returns the errors of ClusterClient::RefreshView().
env::Task<StatusOr<ClusterView>> ServingBrokers(ClusterClient& client);

}  // namespace dohle::kafka::client
