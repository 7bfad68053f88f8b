// Backs up the logs that this broker leads. It also keeps the log cleaner of every local replica from
// compacting records that are not backed up yet. This class decides when a partition needs attention, and
// planner.h decides what happens to that partition.
//
// The work runs on the first executor of the environment. Start() and Stop() may be called on any executor.
#pragma once

#include <memory>

#include "broker/archive/backup/backup_options.h"
#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/catalog/cut_source.h"
#include "broker/replica/partition/partition_registry.h"
#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

class BackupUploader : public CutSource {
 public:
  // All references must outlive this object.
  BackupUploader(BackupOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
                 CatalogClient& catalog, object_store::ObjectStore& store);
  ~BackupUploader() override;

  void Start();
  // Waits until all work has ended. The caller must first stop the store and the quota, so that their calls
  // fail. The task must complete before the logs are closed. The method may be called without Start().
  // Afterwards, Upload() returns an empty result.
  env::Task<void> Stop();

  env::Task<void> SampleGroupOffsets() override;
  env::Task<void> SampleTopics() override;
  env::Task<UploadedCut> Upload(absl::Duration limit) override;

 private:
  class Driver;
  std::unique_ptr<Driver> driver_;
};

}  // namespace dohle::archive
