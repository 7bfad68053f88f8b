// Serves the APIs that describe the cluster, except for Metadata: ApiVersions, DescribeCluster and
// DescribeTopicPartitions.
#pragma once

#include <string>

#include "broker/metadata/metadata_log.h"
#include "broker/server/api/api_table.h"
#include "broker/server/config/broker_config.h"

namespace dohle::server {

class PingMonitor;

// Adds the APIs to `table`. The other reference arguments must outlive its dispatchers.
void AddClusterApis(ApiTable& table, const BrokerConfig& config, const std::string& cluster_id,
                    const metadata::MetadataLog& metadata_log, PingMonitor& pings);

}  // namespace dohle::server
