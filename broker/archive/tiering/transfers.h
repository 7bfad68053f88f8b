// Copies chunks between the local logs and the object store, within the broker's limits on concurrency and rate. It
// never changes the catalog. All calls except Stop() must be made on one executor, and they may overlap.
#pragma once

#include <optional>

#include "broker/archive/chunk/chunk_writer.h"
#include "broker/archive/reader/archive_reader.h"
#include "broker/archive/reader/transfer_quota.h"
#include "broker/archive/tiering/planner.h"
#include "broker/archive/tiering/tiering_options.h"
#include "broker/archive/tiering/transfer_slots.h"

namespace dohle::archive {

// A step with the action kUpload, kFill or kRecall, and the state from which it was planned.
struct Transfer {
  TieringStep step;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  std::vector<storage::EpochStart> epochs;  // The leader epochs of the replica.
  // An upload sets this before it sends the object. A retry uses the same key, because a request that has failed may
  // nevertheless have created the object.
  std::optional<Chunk> chunk;
  // If it is set, the upload replaces the chunk with this nonce. Its records must be stable, and may end within their
  // segment. The replica need not lead.
  std::optional<uint64_t> replaces;
};

class Transfers {
 public:
  // All references must outlive this object.
  Transfers(const TieringOptions& options, env::Env& env, const CatalogClient& catalog,
            object_store::ObjectStore& store, ArchiveReader& reader)
      : env_(env), catalog_(catalog), store_(store), reader_(reader), quota_(env.clock, options.copy_rate) {}

  // Waits for its turn, which comes sooner while `urgent` is set, and performs `transfer`. The arguments must outlive
  // the task, and the catalog must be known. The errors are those of ObjectStore, and the following ones:
  //   kAborted            The replica or the archive has changed, so that the step no longer applies.
  //   kResourceExhausted  The disk is too full for a recall.
  //   kInternal           The local log has failed. If it is damaged, its repair has been requested.
  env::Task<Status> Run(replica::Partition& partition, Transfer& transfer, const std::atomic<bool>& urgent);

  // Waits until the quota of the uploads allows `bytes`. Returns false after Stop().
  env::Task<bool> ConsumeQuota(uint64_t bytes) { return quota_users_.Run(quota_.Consume(bytes)); }

  // Makes the waiting and all later transfers fail.
  void Stop();
  // Returns the quota of the uploads. It may be called on any thread.
  const TransferQuota& quota() const { return quota_; }

 private:
  env::Task<Status> Upload(replica::Partition& partition, Transfer& transfer);
  env::Task<StatusOr<PreparedChunk>> Prepare(replica::Partition& partition, const Transfer& transfer);
  env::Task<Status> Recall(replica::Partition& partition, const Transfer& transfer);

  env::Env& env_;
  const CatalogClient& catalog_;
  object_store::ObjectStore& store_;
  ArchiveReader& reader_;
  TransferSlots uploads_{8};
  // Each of these occupies an I/O thread, which producers need too. With two, one slow file does not stop the rest.
  TransferSlots verifications_{2};
  TransferSlots recalls_{2};
  TransferSlots quota_users_{1};
  TransferQuota quota_;
  int64_t store_failures_ = 0;  // The number of consecutive failures, over all partitions.
  env::StopSignal stop_;
};

}  // namespace dohle::archive
