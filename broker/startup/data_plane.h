// Creates and owns the components that store and replicate the partitions of a broker, and connects them to
// the configuration, the metadata and the metrics. On a node that is only a controller, they are idle.
//
// The object must be created on the first executor. The accessors may be called on any thread.
#pragma once

#include <memory>
#include <optional>

#include "broker/replica/fetcher/replica_fetchers.h"
#include "broker/replica/loss/loss_watcher.h"
#include "broker/replica/maintenance_scheduler.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/repair/log_scrubber.h"
#include "broker/replica/repair/replica_rebuilder.h"
#include "broker/replica/repair/replica_repairer.h"
#include "broker/replica/replica_set.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/metrics/server_metrics.h"
#include "broker/server/node/own_broker_epoch.h"
#include "broker/server/node/progress_monitor.h"
#include "broker/server/node/suspected_brokers.h"
#include "broker/storage/registry/log_registry.h"

namespace dohle {

class DataPlane {
 public:
  // The components that the data plane uses. They must outlive it.
  struct Components {
    const server::LiveConfig& live_config;
    const metadata::MetadataCache& metadata;
    storage::LogRegistry& logs;
    replica::IsrUpdates& isr_updates;
    const server::OwnBrokerEpoch& broker_epoch;
    server::SuspectedBrokers& suspected_brokers;
    const server::ServerMetrics& metrics;
    const server::ProgressMonitor& progress;
  };

  // `incarnation_id` is the id with which this process registers. `env` must outlive this object.
  DataPlane(env::Env& env, Components components, const Uuid& incarnation_id);

  const replica::PartitionRegistry& partitions() const { return partitions_; }
  replica::ReplicaSet& replicas() { return *replicas_; }
  replica::ReplicaFetchers& fetchers() { return *fetchers_; }
  replica::MaintenanceScheduler& maintenance() { return *maintenance_; }
  replica::ReplicaRepairer& repairer() { return *repairer_; }
  replica::LossWatcher& losses() { return *losses_; }

  // Returns the state of the logs, the fetchers and the repairs, for the metrics.
  env::Task<replica::LogsHealth> CheckLogs();
  // Returns LogsHealth::damaged_replicas. Unlike CheckLogs(), it does not wait for the log directories.
  uint64_t CountDamagedReplicas() const;
  // Returns LogDirectories::BusyTimes(). It is thread-safe.
  std::vector<absl::Duration> DiskBusyTimes() const;

 private:
  void MakeReplicas(const Uuid& incarnation_id);
  void MakeMaintenance();
  void MakeFetchers();
  std::optional<env::Endpoint> InterBrokerEndpoint(NodeId broker) const;

  env::Env& env_;
  const Components components_;
  const server::BrokerConfig& config_;  // The configuration at startup.
  replica::ReplicationContext replication_;
  replica::PartitionRegistry partitions_;
  std::unique_ptr<replica::ReplicaSet> replicas_;
  std::unique_ptr<replica::LossWatcher> losses_;
  std::unique_ptr<replica::ReplicaFetchers> fetchers_;
  std::unique_ptr<replica::ReplicaRepairer> repairer_;
  std::unique_ptr<replica::ReplicaRebuilder> rebuilder_;
  std::unique_ptr<replica::LogScrubber> scrubber_;
  std::unique_ptr<replica::MaintenanceScheduler> maintenance_;
};

}  // namespace dohle
