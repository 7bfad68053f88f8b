// Selects the preferred read replica for a consumer (KIP-392), like Apache Kafka's RackAwareReplicaSelector.
#pragma once

#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/replica/isr/replication.h"
#include "lib/base/ids.h"

namespace dohle::server {

// Returns the replica from which a consumer in `rack` should fetch. `replicas` lists the candidates, with the
// leader first. Only unfenced brokers in `rack` that have `listener` are considered.
//
// The result is the leader if the leader qualifies or if no replica does. Otherwise it is the replica with
// the highest log end offset, and among equals the one that caught up most recently. Returns kNoNode if
// `replicas` is empty.
NodeId ChooseReadReplica(const metadata::ClusterImage& cluster, std::string_view rack,
                         std::string_view listener, const std::vector<replica::ReadReplica>& replicas);

}  // namespace dohle::server
