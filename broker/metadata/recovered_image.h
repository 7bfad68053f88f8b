// Derives the metadata with which a recovered quorum starts (see lib/recovery/messages.h).
//
// The survivor may lack the last decisions of the old quorum, and brokers may have acted on them. A recovery
// therefore reuses no epoch or id that the old quorum may have assigned, and it trusts no ISR. All brokers register
// again, and the controller elects each leader by comparing the logs (controller/unclean_recovery.h).
//
// The functions are pure.
#pragma once

#include "broker/metadata/image.h"
#include "lib/recovery/messages.h"

namespace dohle::metadata {

// Returns `epoch`, raised beyond the epochs that the survivor of `request` can have missed.
int32_t SkipLostEpochs(int32_t epoch, const recovery::Request& request);

// Returns the first image of the generation that `request` begins. `survived` is the survivor's metadata.
MetadataImage RecoveredImage(const MetadataImage& survived, const recovery::Request& request);

// Returns whether a recovery has probably happened between two leader epochs of a partition.
bool SpansRecovery(LeaderEpoch earlier, LeaderEpoch later);

// Returns whether a batch of a mirror was written after a promotion that the last recovery has lost. `current` is the
// partition's leader epoch.
bool FollowsLostPromotion(LeaderEpoch of_batch, LeaderEpoch current);

// Returns whether `broker` was absent from a recovery and has not registered since.
bool IsPresumedLost(const BrokerRegistration& broker);

}  // namespace dohle::metadata
