// Applies lib/kafka/min_in_sync.h to the controller's view of a partition. The functions are pure.
#pragma once

#include "broker/controller/decision.h"
#include "lib/kafka/min_in_sync.h"

namespace dohle::controller {

// Returns the size that the ISR needs if the partition has `replicas`, of which a reassignment is `adding` some.
inline int32_t EffectiveMinIsr(const ElectionSettings& settings, const metadata::Replicas& replicas,
                               const metadata::Replicas& adding = {}) {
  return kafka::EffectiveMinInSync(settings.min_isr, kafka::CountEstablishedReplicas(replicas, adding));
}

// Returns the size that the ISR of `partition` needs now.
inline int32_t EffectiveMinIsr(const PartitionView& partition) {
  return EffectiveMinIsr(partition.settings, partition.state.replicas, partition.state.adding_replicas);
}

}  // namespace dohle::controller
