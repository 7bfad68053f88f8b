// Tells whether brokers sync a log before a reassignment gives up another replica of it. Apache Kafka's brokers do not.
#pragma once

#include <algorithm>

#include "broker/metadata/image.h"
#include "lib/kafka/format_feature.h"

namespace dohle::metadata {

// Returns false if one of `brokers` runs Apache Kafka.
template <typename NodeIds>
bool AllSyncTheirReplicas(const MetadataImage& image, const NodeIds& brokers) {
  return std::ranges::all_of(brokers, [&image](NodeId id) {
    const BrokerRegistration* broker = image.cluster.Broker(id);
    return broker == nullptr || kafka::RunsDohle(*broker);
  });
}

// Returns true if the active controller may be Apache Kafka's, which removes a replica without waiting for a sync.
inline bool MayRemoveReplicasAtOnce(const MetadataImage& image) {
  constexpr int16_t kFirstVersionWithControllers = 15;  // Before 3.7-IV0, controllers do not register.
  const int16_t version = image.features.metadata_version();
  for (const auto& [id, controller] : image.cluster.controllers) {
    if (!kafka::RunsDohle(controller)) return true;
  }
  return version > 0 && version < kFirstVersionWithControllers;
}

// Returns true if a reassignment gives up an established replica and keeps no new one, whose sync would replace it.
template <typename NodeIds>
bool OnlyRemovesReplicas(const NodeIds& adding, const NodeIds& removing) {
  return adding.size() < removing.size() &&
         std::ranges::all_of(adding, [&removing](NodeId id) { return std::ranges::count(removing, id) > 0; });
}

}  // namespace dohle::metadata
