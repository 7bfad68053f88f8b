// Collects the inventory of a running cluster through the Kafka protocol. It changes nothing in the cluster.
#pragma once

#include "broker/migrate/inventory.h"
#include "lib/kafka/client/cluster_client.h"

namespace dohle::migrate {

// Returns the inventory without its field `local`. For a cluster that is not in KRaft mode, only the features
// are filled in. Must be called on the executor of `client`, which must outlive the call.
//
// The principal needs Describe and DescribeConfigs on the cluster and on the topics. If any request fails, the
// function returns kUnavailable with a sentence for the user, because a partial inventory could hide a problem.
// Topics for which the principal lacks Describe are missing without an error, because brokers do not list them.
env::Task<StatusOr<Inventory>> InspectCluster(kafka::client::ClusterClient& client);

}  // namespace dohle::migrate
