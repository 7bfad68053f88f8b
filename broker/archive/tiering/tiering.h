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
  // Wakes the work for the changed partitions, which first connects them to the reader. It does not wait.
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Charges another upload to the copy quota, and waits until the quota allows it. Returns false after Stop().
  // It must be called on the first executor.
  env::Task<bool> ConsumeCopyQuota(uint64_t bytes);

  const TieringOptions& options() const;
  // Adds the reason why a leader is waiting for the bucket to the metrics, or removes it.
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
