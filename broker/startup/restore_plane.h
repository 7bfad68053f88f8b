// Creates and owns the components that restore topics and clusters. Every node has a RestorePlane, because a topic
// can be restored from the backup of another cluster. Unless noted otherwise, the methods must run on the first
// executor.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/archive/restore/metadata_barrier.h"
#include "broker/archive/restore/restorer.h"
#include "broker/archive/restore_control/backup_service.h"
#include "broker/startup/archive_plane.h"

namespace dohle {

// Returns whether dohle.restore.url names a prefix other than that of dohle.object.storage.url.
bool HasSeparateRestoreStore(const server::LoadedConfig& config);
// Returns the store of dohle.restore.url, without contacting it.
StatusOr<std::unique_ptr<object_store::ObjectStore>> OpenRestoreStore(env::Env& env,
                                                                      const server::LoadedConfig& config,
                                                                      const object_store::Platform& platform);

class RestorePlane {
 public:
  // The components that the restore plane uses. They must outlive it.
  struct Components {
    const server::LoadedConfig& config;
    metadata::MetadataLog& metadata_log;
    controller::DecisionRunner& runner;
    const replica::PartitionRegistry& partitions;
    replica::LogDirectories& directories;
    const coordinator::GroupCoordinator& groups;
    server::PrivateServices& services;
    ArchivePlane* archive;                      // It is null without object storage.
    object_store::ObjectStore* separate_store;  // It is used only if HasSeparateRestoreStore().
    const server::LiveConfig& live_config;
    object_store::Platform platform;
  };

  // `env` connects to the controllers, and must outlive this object.
  RestorePlane(env::Env& env, Components components, const std::string& cluster_id);

  // Registers with the metadata log, and starts the components. Call it after the ReplicaSet has registered.
  void Start();
  // Returns once a registered broker may serve clients, or Interrupt() has been called.
  env::Task<void> AwaitRestoredMetadata();
  void Interrupt() { stop_.Stop(); }
  // Stops all components, after the ArchivePlane has stopped. They then no longer use the partitions.
  env::Task<void> Stop();
  // Waits for the tasks that use the metadata log. Call it after Stop(), once that log has been stopped too.
  env::Task<void> Join();

  // Implements coordinator::RestoreBarrier. It may be called on any executor.
  env::Task<bool> PassBarrier(bool knows_topics);

 private:
  env::Task<void> RestoreCluster(env::RunningTasks::Hold);
  env::Task<void> SendReport(backup::BrokerReport report);
  env::Task<StatusOr<Offset>> ReadControllerOffset();
  StatusOr<std::shared_ptr<object_store::ObjectStore>> OpenBucket(const backup::Bucket& bucket);

  metadata::MetadataLog& metadata_log_;
  const server::LoadedConfig& config_;
  const object_store::Platform platform_;
  // The stores that OpenBucket() has returned.
  std::vector<std::weak_ptr<object_store::ObjectStore>> buckets_;
  const archive::RestoreContext context_;
  archive::BackupService service_;
  std::optional<PrivateLink> link_;
  std::optional<archive::Restorer> restorer_;
  std::optional<PrivateLink> barrier_link_;  // A large report must not delay the barrier.
  std::optional<archive::MetadataBarrier> barrier_;
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle
