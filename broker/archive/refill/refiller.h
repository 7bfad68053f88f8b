// Performs the recovery of this broker's uncleanly elected leaders (KIP-704). While metadata::AwaitsRefill() is true
// for a partition, the Refiller gets the records that only the bucket has. It then reports with AlterPartition that
// the leader has recovered, and the resulting metadata makes the replica lead.
//
// A partition does not wait for the catalog if it is neither tiered nor backed up, if it is being restored,
// or if the metadata has no archive id. An administrator gives up a lost bucket by removing that id. A
// partition with only one replica waits just briefly if that replica can prove that it lacks nothing (see
// upload_bounds.h).
//
// Everything runs on the first executor of the environment. Only Publish() may be called on another one.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/refill/upload_bounds.h"
#include "broker/archive/tiering/problem.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/loss_recorder.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/replica/repair/backup_source.h"
#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

struct RefillerOptions {
  NodeId node_id = kNoNode;
  // The options of tiered storage. The Refiller uses `url` and `credentials_dir` for its messages,
  // `backup_enabled`, and all functions except `copy_rate`.
  TieringOptions archive;
  // Is called with the reason when a partition has been waiting for the bucket for several seconds, and with
  // an empty value when no partition is waiting any longer.
  std::function<void(std::optional<TieringProblem>)> report;
  std::string directory;  // It holds kUploadBoundsFile.
  // Records the losses that a refill finds, such as the offsets of an unreadable object. It may be null. If
  // it is set, `archive.stored_losses` must be set too.
  replica::LossRecorder* losses = nullptr;
};

// The owner must register the object as a metadata publisher after the ReplicaSet.
class Refiller : public metadata::MetadataPublisher {
 public:
  // All references must outlive this object.
  Refiller(RefillerOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
           CatalogClient& catalog, object_store::ObjectStore& store, replica::IsrUpdates& controller);
  ~Refiller() override;

  void Start();
  // Waits until no partition is in use. The caller first stops the store and the catalog client. It must complete
  // before the logs are closed, and may be called without Start().
  env::Task<void> Stop();
  // Waits for the requests to the controller. The caller first calls Stop(), and stops `controller`.
  env::Task<void> Join();

  // Durably records how far this broker has uploaded its partitions (see upload_bounds.h). The call must
  // succeed before the broker asks the controller to commit `uploads`.
  env::Task<Status> RecordUploads(std::vector<UploadBound> uploads);
  // Implements replica::BackupSource. It may be called before Start() and after Stop().
  env::Task<StatusOr<replica::BackedUpBatches>> ReadBackup(replica::Partition& partition, Offset from,
                                                           Offset until);

  std::string_view name() const override { return "refiller"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  struct Driver;
  std::unique_ptr<Driver> driver_;
};

}  // namespace dohle::archive
