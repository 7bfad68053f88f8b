// Serves Fetch (key 1) on broker listeners. It returns stored record batches to consumers and followers, and
// supports long polling and incremental fetch sessions (KIP-227).
#pragma once

#include "broker/metadata/publisher.h"
#include "broker/replica/fetcher/replication_quota.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/fetch/fetch_session_cache.h"
#include "broker/server/fetch/grown_topic_readers.h"
#include "broker/server/node/progress_monitor.h"
#include "lib/env/clock.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"

namespace dohle::server {

// The components that the handler uses. They must outlive all requests.
struct FetchComponents {
  const BrokerConfig& config;  // The configuration at startup.
  LocalPartitions partitions;
  const metadata::MetadataCache& metadata;
  FetchSessionCache& sessions;
  replica::ReplicationQuota& leader_quota;
  const ServerMetrics& metrics;
  TopicMetricsTable& topic_metrics;
  WaitingRequests& waiting;
  const env::Clock& clock;
  const LiveConfig& live_config;
  // These two may be null in tests.
  const ProgressMonitor* progress = nullptr;
  GrownTopicReaders* grown_topic_readers = nullptr;
};

env::Task<kafka::FetchResponse> HandleFetch(RequestContext& context, const kafka::FetchRequest& request,
                                            FetchComponents components);

// Adds the API to `table`.
void AddFetchApi(ApiTable& table, FetchComponents components);

}  // namespace dohle::server
