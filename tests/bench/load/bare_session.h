// The responses that librdkafka needs from the bare cluster (see bare_node.h) before it produces and fetches.
// They describe one topic, and a consumer group that has one member and forgets its offsets. The cluster
// announces old versions of the APIs, because those are the simplest.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/bench/load/wire.h"

namespace dohle::bench {

// Describes a bare cluster. Every node has a replica of every partition.
struct BareLayout {
  std::vector<int> ports;  // The loopback port of each node. The index is the node's id.
  std::string topic;
  int32_t partitions = 1;  // Node p modulo the number of nodes leads partition p.
};

// Appends the body of the response to a request other than Produce and Fetch. `request` must be positioned
// after the client id. Calls Die() if the cluster does not announce the API.
void WriteSessionResponse(const BareLayout& layout, int16_t api_key, Reader& request, Writer& response);

}  // namespace dohle::bench
