// Performs a broker's share of all restores. It copies the backed-up records into the partitions that the
// broker leads, and imports the offsets of the groups that the broker coordinates. It derives its work from
// the metadata alone, and retries until the work succeeds or the topic is deleted.
//
// Everything runs on the first executor of the environment. Only Publish() may be called on another one.
#pragma once

#include <functional>
#include <memory>

#include "broker/archive/catalog/catalog.h"
#include "broker/archive/catalog/retention_defaults.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/partition_registry.h"
#include "lib/backup/messages.h"
#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

struct RestorerOptions {
  NodeId node_id = kNoNode;
  // The stores of dohle.object.storage.url and of dohle.restore.url. They may be equal or null, and must outlive the
  // Restorer.
  object_store::ObjectStore* own_store = nullptr;
  object_store::ObjectStore* restore_store = nullptr;
  // Returns the store of another cluster's backup, without contacting it.
  std::function<StatusOr<std::shared_ptr<object_store::ObjectStore>>(const backup::Bucket&)> open_bucket;
  uint64_t memory_bytes = 128 << 20;  // See DownloadBudget.
  // Makes the log start offsets durable, and returns whether that has succeeded. It may be null.
  std::function<env::Task<bool>()> write_checkpoints;
  // Sends the progress to the active controller. While any topic is being restored, it is called once a second
  // and when work has finished. The calls do not overlap.
  std::function<env::Task<void>(backup::BrokerReport)> report;
  std::function<RetentionDefaults()> retention;  // Returns the current defaults of this broker.
  bool cluster_allows_partial = false;           // The value of dohle.restore.allow.partial.
};

// The owner must register the object as a metadata publisher after the ReplicaSet. During a cluster restore, the work
// begins with RestorePhase::kFilling.
class Restorer : public metadata::MetadataPublisher {
 public:
  // All references must outlive this object.
  Restorer(RestorerOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
           const coordinator::GroupCoordinator& groups);
  ~Restorer() override;

  void Start();
  // Waits until all work has ended. The caller first stops the stores and the transport of the reports. It must
  // complete before the logs are closed, and may be called without Start().
  env::Task<void> Stop();

  std::string_view name() const override { return "restorer"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  struct Driver;
  std::unique_ptr<Driver> driver_;
};

}  // namespace dohle::archive
