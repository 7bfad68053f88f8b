// Serves CreateTopics, CreatePartitions and DeleteTopics on the active controller.
#pragma once

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/dynamic_config/live_config.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddTopicApis(ApiTable& table, controller::Controller& controller, const LiveConfig& live_config,
                  const metadata::MetadataCache& metadata);

}  // namespace dohle::server
