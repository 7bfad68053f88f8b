// Serves the APIs of consumer groups and their committed offsets. Most handlers only call the group
// coordinator. FindCoordinator creates __consumer_offsets on first use, and it rejects requests for
// transaction or share coordinators with INVALID_REQUEST. A broker that is cut off from the cluster does not
// name itself as a coordinator once it can no longer replicate the group's records.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition_registry.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"
#include "lib/env/clock.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers. `startup_config` and
// `controller` are used to create __consumer_offsets.
void AddGroupApis(ApiTable& table, coordinator::GroupCoordinator& groups,
                  const metadata::MetadataCache& metadata, const replica::PartitionRegistry& partitions,
                  const LoadedConfig& startup_config, ControllerChannel& controller, const env::Clock& clock);

}  // namespace dohle::server
