// Metadata queries that several request handlers share. The functions may be called on any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/base/ids.h"
#include "lib/kafka/text.h"

namespace dohle::server {

// Returns whether `node` is an unfenced broker that has `listener`.
bool IsReachable(const metadata::MetadataImage& image, NodeId node, std::string_view listener);

// Adds `broker` with its `endpoint` to a response's list of brokers, whose entries start with the ID.
template <typename Entry>
void ListBroker(const metadata::BrokerRegistration& broker, const metadata::ListenerEndpoint& endpoint,
                std::vector<Entry>* entries) {
  entries->push_back({broker.id.value(), kafka::Text::Copy(endpoint.host), endpoint.port});
  if (broker.rack) entries->back().rack = kafka::Text::Copy(*broker.rack);
}

// Returns the ids of the replicas that clients of `listener` cannot use. A replica is offline if its broker
// is unknown, is fenced or lacks the listener, or if its log directory is offline.
std::vector<int32_t> OfflineReplicas(const metadata::MetadataImage& image,
                                     const metadata::PartitionRegistration& partition,
                                     std::string_view listener);

// Returns the broker id that responses report to clients as the controller. Any unfenced broker with
// `listener` is suitable, because every broker forwards requests to the active controller. The function
// prefers `active_controller` itself, and then `this_node`. It returns kNoNode if no broker is suitable.
NodeId ControllerForClients(const metadata::MetadataImage& image, std::string_view listener,
                            NodeId active_controller, NodeId this_node);

// Appends the endpoint that `leader` advertises for `listener` to `endpoints`, which belongs to a Fetch or
// Produce response. Does nothing if the broker is already in the list, is unknown or fenced, or lacks that
// listener. A response that names a new leader includes its endpoint, which saves the client a Metadata
// request (KIP-951).
template <typename NodeEndpoint>
void AddNodeEndpoint(const metadata::MetadataImage& image, std::string_view listener, NodeId leader,
                     std::vector<NodeEndpoint>* endpoints) {
  if (std::ranges::find(*endpoints, leader.value(), &NodeEndpoint::node_id) != endpoints->end()) return;
  const metadata::BrokerRegistration* broker = image.cluster.Broker(leader);
  if (IsReachable(image, leader, listener)) ListBroker(*broker, *broker->Endpoint(listener), endpoints);
}

}  // namespace dohle::server
