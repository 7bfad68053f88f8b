// Serves the APIs of the group coordinator for share groups (KIP-932): the heartbeat, the description, and the
// administration of start offsets. Most handlers only check permissions and call the coordinator.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"

namespace dohle::server {

inline bool AreShareGroupsEnabled(const metadata::MetadataImage& image) {
  return image.features.Level(metadata::kShareVersion) >= 1;
}
// Returns whether a request may use this member id, which must not be longer than the text of a UUID.
inline bool IsShareMemberId(std::string_view id) { return !id.empty() && id.size() <= 36; }

// Adds the APIs to `table`. `end_offsets` is needed for the lag. The other arguments must outlive the dispatchers.
void AddShareGroupApis(ApiTable& table, coordinator::GroupCoordinator& groups,
                       const metadata::MetadataCache& metadata,
                       const coordinator::EndOffsetReader& end_offsets);

}  // namespace dohle::server
