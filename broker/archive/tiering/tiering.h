// Moves the records of this broker's tiered partitions between the local logs and the archive (KIP-405). It decides
// when a partition needs attention, and planner.h decides what happens to that partition.
//
// The work runs on the first executor of the environment. The methods may be called on any executor.
#pragma once

#include <memory>
#include <optional>

#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/tiering/problem.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/partition_registry.h"
#include "lib/base/metrics.h"
#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

class ArchiveReader;

// The owner must register the object as a metadata publisher after the ReplicaSet.
class Tiering : public metadata::MetadataPublisher {
 public:
  // All references must outlive this object.
  Tiering(TieringOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
          CatalogClient& catalog, object_store::ObjectStore& store, ArchiveReader& reader);
  ~Tiering() override;

  void Start();
  // Waits until all work has ended. The caller first stops the store, the reader and the catalog client, so that their
  // calls fail. It must complete before the logs are closed, and may be called without Start().
  env::Task<void> Stop();

  std::string_view name() const override { return "tiering"; }
  // Wakes the background work, so that it applies the new metadata. That work also connects newly tiered
  // partitions to the ArchiveReader. The method does not wait for it.
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Charges `bytes` to the copy quota of tiered storage, for an upload that another component makes, such as
  // the backup. Waits until the quota allows the upload, and returns false after Stop(). It must be called on
  // the first executor.
  env::Task<bool> ConsumeCopyQuota(uint64_t bytes);

  const TieringOptions& options() const;
  // Sets the problem that the metrics show while an uncleanly elected leader waits for records from the
  // bucket. An empty `problem` clears it.
  void SetRefillProblem(std::optional<TieringProblem> problem);

  // Writes the metrics of tiered storage. It may be called on any thread.
  void WriteMetrics(metrics::Exposition& out) const;
  // Makes the retention headroom of `summary` include the remote records. It may be called on any thread.
  void IncludeArchive(replica::PartitionSummary& summary) const;

 private:
  struct Driver;
  std::unique_ptr<Driver> driver_;
};

}  // namespace dohle::archive
