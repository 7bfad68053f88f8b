// Tells whether brokers sync a log before a reassignment gives up another replica of it. Apache Kafka's brokers do not.
#pragma once

#include <algorithm>
#include <string_view>

#include "broker/metadata/image.h"

namespace dohle::metadata {

// Every broker of Dohle registers with this feature, which is never finalized (see object_storage_feature.h).
inline constexpr std::string_view kReplicaSyncFeature = "dohle.replica.sync.version";

// Returns false if one of `brokers` is registered without kReplicaSyncFeature.
template <typename NodeIds>
bool AllSyncTheirReplicas(const MetadataImage& image, const NodeIds& brokers) {
  return std::ranges::all_of(brokers, [&image](NodeId id) {
    const BrokerRegistration* broker = image.cluster.Broker(id);
    return broker == nullptr || broker->features.contains(kReplicaSyncFeature);
  });
}

// Returns true if a reassignment gives up an established replica and keeps no new one, whose sync would replace it.
template <typename NodeIds>
bool OnlyRemovesReplicas(const NodeIds& adding, const NodeIds& removing) {
  return adding.size() < removing.size() &&
         std::ranges::all_of(adding, [&removing](NodeId id) { return std::ranges::count(removing, id) > 0; });
}

}  // namespace dohle::metadata
