// Reads and acknowledges the losses in a cluster's metadata (see lib/kafka/loss.h). The client must outlive the tasks,
// which run on its executor. The errors are those of ClusterClient::Call() and of kafka_status.h.
#pragma once

#include <string>
#include <vector>

#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/loss.h"

namespace dohle::kafka::client {

// Returns the losses that the broker of `route` knows, including the acknowledged ones. Those of internal topics come
// last, and the order is otherwise that of the partitions. It fails like SecurityAdmin::DescribeRegistry().
env::Task<StatusOr<std::vector<Loss>>> DescribeLosses(ClusterClient& client, Route route);

// Does the same with any broker. If that one runs Apache Kafka, it asks the others. A cluster of Apache Kafka has no
// losses.
env::Task<StatusOr<std::vector<Loss>>> DescribeLosses(ClusterClient& client);

// Acknowledges all losses with these ids, or none of them. It is safe to repeat.
env::Task<Status> AcknowledgeLosses(ClusterClient& client, std::vector<std::string> ids);

}  // namespace dohle::kafka::client
