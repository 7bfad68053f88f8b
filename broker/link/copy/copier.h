// Copies the records of the mirrors whose partitions this broker leads, and aborts their open transactions in a
// failover. The work follows from the metadata alone, and the position of each partition is its log end.
//
// Everything runs on the last executor of the environment, and the public methods may be called on any executor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "broker/link/source_access.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/partition_registry.h"

namespace dohle::link {

struct CopierOptions {
  NodeId node_id = kNoNode;
  // The value of socket.request.max.bytes. It limits the responses of the source, so that followers accept each batch.
  size_t max_response_bytes = 100 << 20;
  // Returns the current value of dohle.link.throttled.rate. It must be thread-safe.
  std::function<int64_t()> throttled_rate;
  // Is called after `bytes` have been copied into a partition. It must be thread-safe.
  std::function<void(replica::Partition& partition, uint64_t bytes, uint64_t records)> on_copied;
};

// The owner must register the object as a metadata publisher after the ReplicaSet, also on a broker without a link.
class Copier : public metadata::MetadataPublisher {
 public:
  // All references must outlive this object.
  Copier(CopierOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
         SourceAccess& source);
  ~Copier() override;

  void Start();
  // Waits until all work has ended. It must complete before the logs are closed, and may be called without Start().
  env::Task<void> Stop();

  // Returns one report for each mirror of which this broker leads a partition or has unreported skips.
  env::Task<std::vector<CopyReport>> Report();
  // Forgets the skips in `reports`, which the controller has stored.
  void OnReported(const std::vector<CopyReport>& reports);
  // Returns the size of the batches that this process has copied.
  uint64_t copied_bytes() const;

  std::string_view name() const override { return "link copier"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  struct Driver;
  std::unique_ptr<Driver> driver_;
};

}  // namespace dohle::link
