// Serves DescribeLogDirs and AlterReplicaLogDirs, which describe this broker's log directories and move
// replicas between them.
#pragma once

#include "broker/metadata/publisher.h"
#include "broker/replica/loss/loss_watcher.h"
#include "broker/replica/replica_set.h"
#include "broker/server/api/api_table.h"
#include "broker/server/dynamic_config/live_config.h"

namespace dohle::server {

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddLogDirApis(ApiTable& table, replica::ReplicaSet& replicas, const LiveConfig& live_config,
                   const metadata::MetadataCache& metadata, replica::LossWatcher& losses);

}  // namespace dohle::server
