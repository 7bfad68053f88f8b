// Serves FindCoordinator for groups, transactional ids and share partitions. It creates the topics of the
// coordinators on first use. A broker that is cut off from the cluster does not name itself as a coordinator once it
// can no longer replicate the coordinator's records.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/coordinator/share_state/share_coordinator.h"
#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"

namespace dohle::server {

// The components that FindCoordinator uses. They must outlive the dispatchers.
struct FindCoordinatorComponents {
  const coordinator::GroupCoordinator& groups;
  const coordinator::TransactionCoordinator& transactions;
  const coordinator::ShareCoordinator& shares;
  const metadata::MetadataCache& metadata;
  const replica::PartitionRegistry& partitions;
  // These two are used to create the internal topics.
  const LoadedConfig& startup_config;
  ControllerChannel& controller;
};

void AddFindCoordinatorApi(ApiTable& table, FindCoordinatorComponents components);

}  // namespace dohle::server
