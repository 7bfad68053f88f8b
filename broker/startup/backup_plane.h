// Creates and owns the components of the backup. A controller leads the rounds, and a broker joins them and
// uploads its logs. A node without dohle.backup.enable has no BackupPlane. Unless noted otherwise, the methods
// must run on the first executor.
#pragma once

#include <optional>

#include "broker/archive/backup/backup_uploader.h"
#include "broker/archive/rounds/round_leader.h"
#include "broker/archive/rounds/round_member.h"
#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/startup/archive_plane.h"

namespace dohle {

class BackupPlane {
 public:
  // The components that the backup uses. They must outlive it.
  struct Components {
    const server::BrokerConfig& config;
    metadata::MetadataLog& metadata_log;
    const replica::PartitionRegistry& partitions;
    ArchivePlane& archive_plane;
    server::PrivateServices& services;
    coordinator::CommitGate& gate;
    const coordinator::TransactionCoordinator& transactions;
    const server::LiveConfig& live_config;
  };

  // `env` connects to the controllers, and must outlive this object.
  BackupPlane(env::Env& env, Components components);

  // Each of these methods must be called after the ArchivePlane's method of the same name, and has the same
  // contract.
  void Subscribe();
  void Start();
  env::Task<void> Stop();
  env::Task<void> Join() { return leader_.Join(); }

  // Writes the metrics of a broker. It may be called on any thread.
  void WriteMetrics(metrics::Exposition& out) const { metrics_.Write(catalog_, out); }

 private:
  metadata::MetadataLog& metadata_log_;
  archive::CatalogClient& catalog_;
  archive::RoundLeader leader_;
  PrivateLink link_;
  archive::BackupMetrics metrics_;
  std::optional<archive::BackupUploader> uploader_;
  std::optional<archive::RoundMember> member_;
};

}  // namespace dohle
