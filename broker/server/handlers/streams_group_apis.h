// Serves the APIs of streams groups (KIP-1071), and creates the internal topics of their topologies.
#pragma once

#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/node/auto_topic_creation.h"
#include "broker/server/quotas/client_quotas.h"

namespace dohle::server {

// The components must outlive the table's dispatchers.
struct StreamsGroupComponents {
  coordinator::GroupCoordinator& groups;
  const BrokerConfig& config;
  const metadata::MetadataCache& metadata;
  StreamsTopicCreator& topic_creator;
  ClientQuotas& quotas;
};

void AddStreamsGroupApis(ApiTable& table, StreamsGroupComponents components);

}  // namespace dohle::server
