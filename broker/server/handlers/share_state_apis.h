// Serves the APIs through which other brokers reach this broker's share coordinator (KIP-932):
// InitializeShareGroupState, ReadShareGroupState, WriteShareGroupState, DeleteShareGroupState and
// ReadShareGroupStateSummary. They need the permission CLUSTER_ACTION.
#pragma once

#include "broker/coordinator/share_state/share_coordinator.h"
#include "broker/server/api/api_table.h"

namespace dohle::server {

// `shares` must outlive the dispatchers.
void AddShareStateApis(ApiTable& table, coordinator::ShareCoordinator& shares);

}  // namespace dohle::server
