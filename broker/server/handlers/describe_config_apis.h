// Serves DescribeConfigs and ListConfigResources from the metadata of the node that receives the request.
#pragma once

#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/dynamic_config/live_config.h"

namespace dohle::server {

// Returns the resource whose ACLs protect a configuration. `type` is a metadata::ConfigResourceType. The cluster
// protects everything except topics and groups. The result borrows `name`.
AclResource AclResourceOfConfig(int8_t type, std::string_view name);

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddDescribeConfigApis(ApiTable& table, const LiveConfig& live_config,
                           const metadata::MetadataCache& metadata);

}  // namespace dohle::server
