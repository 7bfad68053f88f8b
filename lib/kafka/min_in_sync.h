// Defines the effective min.insync.replicas of a partition. Leaders and the controller must agree on it, because an
// eligible leader replica is complete only if the leader commits nothing while the ISR is smaller (KIP-966).
#pragma once

#include <algorithm>
#include <cstdint>

namespace dohle::kafka {

// Returns the number of `replicas` that are not among those that a reassignment is `adding`.
template <typename Replicas, typename Adding>
int32_t CountEstablishedReplicas(const Replicas& replicas, const Adding& adding) {
  return static_cast<int32_t>(std::ranges::count_if(
      replicas, [&](const auto& id) { return std::ranges::find(adding, id) == adding.end(); }));
}

// Returns the size that the ISR needs for acks=all, which is at least 1. `configured` is min.insync.replicas, and
// `established` is the result of CountEstablishedReplicas().
//
// Apache Kafka also counts the replicas that are being added. A partition with fewer replicas than
// min.insync.replicas then refuses writes from the start of a reassignment until the end of the copy.
constexpr int32_t EffectiveMinInSync(int32_t configured, int32_t established) {
  return std::max(1, std::min(configured, established));
}

}  // namespace dohle::kafka
