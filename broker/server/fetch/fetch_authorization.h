// Authorizes Fetch requests on broker listeners.
//
// A follower needs CLUSTER_ACTION on the cluster, and a consumer needs READ on each topic. Brokers use
// kafka::kDebuggingReplicaId to repair replicas and to measure lag, so either permission is enough for that id.
// This reveals nothing new, because CLUSTER_ACTION allows reading every topic as a follower.
//
// The functions must be called on the executor of the handler.
#pragma once

#include <span>

#include "broker/server/api/local_partitions.h"
#include "broker/server/fetch/fetch_item.h"
#include "lib/kafka/messages/fetch_request.h"

namespace dohle::server {

// These two functions are the permission of the API (see permission.h). A client that falsely claims to be a
// follower is refused before it can change an ISR, evict a fetch session or use the memory of the nodes.
kafka::ErrorCode CheckFollower(const RequestContext& context, const kafka::FetchRequest& request);
kafka::FetchResponse RefuseFollower(RequestContext& context, const kafka::FetchRequest& request,
                                    kafka::ErrorCode refusal);

// Replaces each item that the client may not read with an error, and discards the records of that item.
// The arguments must outlive the task.
env::Task<void> RefuseUnauthorizedItems(const RequestContext& context, const LocalPartitions& partitions,
                                        const kafka::FetchRequest& request, const FetchReader& reader,
                                        std::span<FetchItem> items);

}  // namespace dohle::server
