// Determines whether the elected leader of a partition may serve yet (KIP-704). The functions are pure.
#pragma once

#include "broker/metadata/image.h"
#include "broker/metadata/object_storage_feature.h"

namespace dohle::metadata {

// Returns whether `broker` is registered with object storage.
inline bool HasObjectStorage(const MetadataImage& image, NodeId broker) {
  const BrokerRegistration* registration = image.cluster.Broker(broker);
  return registration != nullptr && registration->features.contains(kObjectStorageFeature);
}

// Returns true if the leader was elected uncleanly, so that the bucket may have committed records which it lacks.
// Its broker does not act as the leader until it has got them, and has reported that with AlterPartition. See
// broker/archive/refill/refiller.h.
inline bool AwaitsRefill(const MetadataImage& image, const PartitionRegistration& partition) {
  return partition.leader_recovery_state == LeaderRecoveryState::kRecovering &&
         HasObjectStorage(image, partition.leader);
}

}  // namespace dohle::metadata
