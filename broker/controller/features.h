// Decides UpdateFeatures requests (KIP-584, KIP-778, KIP-1022). The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/controller/decision.h"
#include "lib/kafka/messages/update_features_request.h"
#include "lib/kafka/messages/update_features_response.h"

namespace dohle::controller {

// The nodes that replicate the metadata log.
struct QuorumNodes {
  std::vector<NodeId> voters;
  std::vector<NodeId> observers;  // The other nodes that have fetched from this leader recently.
};

// Applies either all updates of the request or none. Every registered broker, and every registered controller in
// `quorum`, must support a new level. All voters must be registered, because their supported levels are otherwise
// unknown. `version` is the API version of the request.
//
// Apache Kafka also considers the controllers that have left the quorum. Their registrations can only be removed
// from metadata.version 4.4-IV2 on, so they would keep a cluster below that level forever.
Decision<kafka::UpdateFeaturesResponse> UpdateFeatures(const DecisionContext& context,
                                                       const kafka::UpdateFeaturesRequest& request,
                                                       int16_t version, const QuorumNodes& quorum);

// Returns the level to which `request` raises kraft.version, or nullopt if it does not. UpdateFeatures()
// produces no record for this feature, so the caller must use MetadataLog::RaiseKraftVersion().
std::optional<int16_t> KraftVersionToRaise(const metadata::MetadataImage& image,
                                           const kafka::UpdateFeaturesRequest& request, int16_t version);
// Returns the response for a request that could not raise kraft.version to `level` because of `cause`.
kafka::UpdateFeaturesResponse KraftVersionRefusal(int16_t level, const Status& cause);

// Returns the records that must precede enabling eligible leader replicas (KIP-966). They set a cluster-wide
// min.insync.replicas and remove the per-broker overrides. The list is empty if nothing needs to change.
RecordList ElrSafetyRecords(const DecisionContext& context);

}  // namespace dohle::controller
