// Serves the APIs of consumer groups and their committed offsets. Most handlers only call the group
// coordinator.
#pragma once

#include <functional>
#include <memory>

#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"
#include "lib/env/clock.h"
#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::server {

// Measures the lag of this broker's groups, as its metrics do. The result is null while the broker is starting. The
// function must be thread-safe.
using LagSource = std::function<env::Task<std::shared_ptr<const kafka::lag::LagSnapshot>>()>;

// Adds the APIs to `table`. The other arguments must outlive its dispatchers.
void AddGroupApis(ApiTable& table, coordinator::GroupCoordinator& groups, const BrokerConfig& config,
                  const metadata::MetadataCache& metadata, const env::Clock& clock, const LagSource& lag);

}  // namespace dohle::server
