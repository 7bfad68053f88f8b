// The components of a node that request handlers use. The broker creates them at startup, and they outlive
// all requests. On a controller-only node, the components of the broker role also exist, but they are idle.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "broker/metadata/publisher.h"
#include "lib/base/ids.h"

namespace dohle::env {
struct Env;
}
namespace dohle::metadata {
class MetadataLog;
}  // namespace dohle::metadata
namespace dohle::controller {
class Controller;
}
namespace dohle::replica {
class PartitionRegistry;
class ReplicaSet;
class ReplicationQuota;
}  // namespace dohle::replica
namespace dohle::coordinator {
class GroupCoordinator;
}

namespace dohle::server {

struct BrokerConfig;
class ControllerChannel;
class DepartedBrokers;
class FailureDetector;
class FetchSessionCache;
class ProducerIdAllocator;
struct RecordWorkers;
struct ServerMetrics;
class LiveConfig;
class SuspectedBrokers;
class TopicMetricsTable;

// Limits on requests that come from the broker's configuration.
struct RequestLimits {
  int64_t fetch_max_bytes = 55 * 1024 * 1024;  // The value of fetch.max.bytes.
};

// The numbers of Fetch requests in a long poll and of Produce requests that wait for replication. They are
// reported as metrics.
struct WaitingRequests {
  std::atomic<int64_t> fetches{0};
  std::atomic<int64_t> produces{0};
};

struct Services {
  env::Env& env;
  const NodeId node_id;
  const std::string cluster_id;
  const BrokerConfig& config;  // The configuration at startup. Dynamic settings are in `live_config`.
  LiveConfig& live_config;
  const RequestLimits limits;
  const metadata::MetadataCache& metadata;
  metadata::MetadataLog& metadata_log;
  controller::Controller& controller;     // This node's controller, which may be inactive.
  ControllerChannel& controller_channel;  // The channel to the active controller.
  FailureDetector& failures;
  const DepartedBrokers& departed_brokers;
  SuspectedBrokers& suspected_brokers;
  replica::PartitionRegistry& partitions;
  replica::ReplicaSet& replicas;
  replica::ReplicationQuota& leader_quota;
  coordinator::GroupCoordinator& groups;
  RecordWorkers& record_workers;
  ProducerIdAllocator& producer_ids;
  FetchSessionCache& fetch_sessions;
  const ServerMetrics& metrics;
  TopicMetricsTable& topic_metrics;
  WaitingRequests& waiting;
};

}  // namespace dohle::server
