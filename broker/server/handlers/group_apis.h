// Serves the APIs of consumer groups and their committed offsets. Most handlers only call the group
// coordinator.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/server/api/api_table.h"
#include "lib/env/clock.h"

namespace dohle::server {

// Adds the APIs to `table`. The other arguments must outlive its dispatchers.
void AddGroupApis(ApiTable& table, coordinator::GroupCoordinator& groups, const env::Clock& clock);

}  // namespace dohle::server
