// Limits the number of partitions, topics or keys that one request may name.
//
// An entry of four bytes can take several hundred bytes while it is served, so the size of a request alone
// does not bound the memory that the request needs. All functions run on the executor of the handler.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "broker/server/network/request_context.h"
#include "lib/base/string_map.h"

namespace dohle::server {

// One request may name this many partitions, topics or keys. On a broker with more than 100,000 replicas, the
// limit is twice the number of replicas, so that a request can always name all of them.
inline constexpr size_t kMaxRequestEntries = 200'000;

// Returns the number of entries in `topics`. `name` and `partitions` are pointers to members of a topic.
// Handlers hash or copy the name once for each partition, so a name that is longer than any valid topic name
// makes its partitions count several times.
template <typename Topics, typename Name, typename Partitions>
size_t CountPartitionEntries(const Topics& topics, Name name, Partitions partitions) {
  constexpr size_t kMinInvalidNameBytes = 250;
  size_t entries = 0;
  for (const auto& topic : topics) {
    const size_t weight = 1 + (topic.*name).size() / kMinInvalidNameBytes;
    entries += weight * std::max<size_t>(1, (topic.*partitions).size());
  }
  return entries;
}

// Checks `entries` against the limit. For more than 1,000 entries, the function also charges their estimated
// memory to the connection until the handler returns, so call it only once for each request.
//
// Returns false if there are too many entries or if memory is exhausted. The connection is then closed
// without a response, and the handler must return an empty response at once.
bool AdmitEntries(RequestContext& context, size_t entries);

// Identifies a partition in a request. The name borrows from the request.
using PartitionName = std::pair<std::string_view, int32_t>;
struct PartitionNameHash {
  size_t operator()(const PartitionName& name) const {
    return absl::HashOf(StringHash()(name.first), name.second);
  }
};
template <typename Value>
using PartitionNameMap = absl::flat_hash_map<PartitionName, Value, PartitionNameHash>;

}  // namespace dohle::server
