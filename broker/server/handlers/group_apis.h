// Serves the APIs of consumer groups and their committed offsets. Most handlers only call the group
// coordinator.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"
#include "lib/env/clock.h"

namespace dohle::server {

// Adds the APIs to `table`. The other arguments must outlive its dispatchers.
void AddGroupApis(ApiTable& table, coordinator::GroupCoordinator& groups, const BrokerConfig& config,
                  const metadata::MetadataCache& metadata, const env::Clock& clock);

}  // namespace dohle::server
