// Serves ShareFetch (key 78) and ShareAcknowledge (key 79), with which the members of share groups acquire and
// acknowledge the records of the partitions that this broker leads (KIP-932, KIP-1206, KIP-1222).
#pragma once

#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/share_fetch/share_sessions.h"

namespace dohle::server {

// The components that the handlers use. They must outlive all requests.
struct ShareFetchComponents {
  const LiveConfig& config;
  LocalPartitions partitions;
  const metadata::MetadataCache& metadata;
  ShareSessions& sessions;
  ShareLeaders& leaders;
  TopicMetricsTable& topic_metrics;
  const env::Clock& clock;
};

void AddShareFetchApis(ApiTable& table, ShareFetchComponents components);

}  // namespace dohle::server
