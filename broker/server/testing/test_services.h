// Builds a Services struct for tests that need only some of its components.
#pragma once

#include <type_traits>

#include "broker/metadata/metadata_log.h"
#include "broker/replica/replication_quota.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/api/services.h"
#include "broker/server/dynamic_config/live_config.h"
#include "lib/env/env.h"

namespace dohle::server {

// Components that are missing from `Parts` refer to dummy memory, and the test must not use them. The waiting
// request counters, the leader's replication quota and the record workers are always available.
class TestServices {
 public:
  // All components must outlive the TestServices object.
  struct Parts {
    env::Env* env = nullptr;  // This field is required.
    NodeId node_id{1};
    LiveConfig* live_config = nullptr;  // This field also provides Services::config.
    metadata::MetadataLog* metadata_log = nullptr;
    controller::Controller* controller = nullptr;
    ControllerChannel* controller_channel = nullptr;
    const DepartedBrokers* departed_brokers = nullptr;
    SuspectedBrokers* suspected_brokers = nullptr;
    replica::PartitionRegistry* partitions = nullptr;
    coordinator::GroupCoordinator* groups = nullptr;
    FetchSessionCache* fetch_sessions = nullptr;
    const ServerMetrics* metrics = nullptr;
    TopicMetricsTable* topic_metrics = nullptr;
  };

  explicit TestServices(const Parts& parts)
      : leader_quota_(replica::ReplicationQuota::Side::kLeader, parts.node_id),
        record_workers_(parts.env->blocking_pool, /*io_threads=*/0),
        services_{
            *parts.env,
            parts.node_id,
            "cluster",
            parts.live_config == nullptr ? Unused<BrokerConfig>()
                                         : parts.live_config->startup_config().config,
            Or(parts.live_config),
            RequestLimits(),
            parts.metadata_log == nullptr ? Unused<metadata::MetadataCache>() : parts.metadata_log->cache(),
            Or(parts.metadata_log),
            Or(parts.controller),
            Or(parts.controller_channel),
            Unused<FailureDetector>(),
            Or(parts.departed_brokers),
            Or(parts.suspected_brokers),
            Or(parts.partitions),
            Unused<replica::ReplicaSet>(),
            leader_quota_,
            Or(parts.groups),
            record_workers_,
            Unused<ProducerIdAllocator>(),
            Or(parts.fetch_sessions),
            Or(parts.metrics),
            Or(parts.topic_metrics),
            waiting_} {}
  TestServices(const TestServices&) = delete;
  TestServices& operator=(const TestServices&) = delete;

  Services& operator*() { return services_; }
  replica::ReplicationQuota& leader_quota() { return leader_quota_; }
  WaitingRequests& waiting() { return waiting_; }

 private:
  template <typename T>
  T& Unused() {
    return *static_cast<T*>(static_cast<void*>(&unused_));
  }
  template <typename T>
  T& Or(T* given) {
    return given == nullptr ? static_cast<T&>(Unused<std::remove_const_t<T>>()) : *given;
  }

  alignas(64) char unused_[64] = {};
  WaitingRequests waiting_;
  replica::ReplicationQuota leader_quota_;
  RecordWorkers record_workers_;
  Services services_;
};

}  // namespace dohle::server
