// Helps to build the leader hints of KIP-951. A response that rejects a request because the leader has
// changed includes the new leader's id and endpoint, which saves the client a Metadata request.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "lib/base/ids.h"
#include "lib/kafka/message.h"

namespace dohle::server {

// Appends the endpoint that `leader` advertises for `listener` to `endpoints`, which belongs to a Fetch or
// Produce response. Does nothing if the broker is already in the list, is unknown or fenced, or lacks that
// listener.
template <typename NodeEndpoint>
void AddNodeEndpoint(const metadata::MetadataImage& image, std::string_view listener, NodeId leader,
                     std::vector<NodeEndpoint>* endpoints) {
  if (std::ranges::find(*endpoints, leader.value(), &NodeEndpoint::node_id) != endpoints->end()) return;
  const metadata::BrokerRegistration* broker = image.cluster.Broker(leader);
  if (broker == nullptr || broker->fenced) return;
  const metadata::ListenerEndpoint* where = EndpointFor(*broker, listener);
  if (where == nullptr) return;
  NodeEndpoint& endpoint = endpoints->emplace_back();
  endpoint.node_id = leader.value();
  endpoint.host = kafka::Text::Copy(where->host);
  endpoint.port = where->port;
  if (broker->rack) endpoint.rack = kafka::Text::Copy(*broker->rack);
}

}  // namespace dohle::server
