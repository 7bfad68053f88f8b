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
  // The catalog entry of the uploaded object. An upload sets it before sending the object. A retry reuses it
  // and thus the same key, because a request that has failed may nevertheless have created the object.
  std::optional<Chunk> chunk;
  // This is set if the upload repairs a missing or damaged chunk, and holds the nonce of that chunk. Such an
  // upload may run on a follower, and its range may end in the middle of a segment. The range must be below
  // the last stable offset.
  std::optional<uint64_t> replaces;
};

class Transfers {
 public:
  // All references must outlive this object.
  Transfers(const TieringOptions& options, env::Env& env, const CatalogClient& catalog,
            object_store::ObjectStore& store, ArchiveReader& reader)
      : env_(env), catalog_(catalog), store_(store), reader_(reader), quota_(env.clock, options.copy_rate) {}

  // Waits for a free transfer slot, and then performs `transfer`. While `urgent` is true, the call gets a
  // slot before the others. The arguments must outlive the task, and the broker must already have received
  // the catalog. The errors are those of ObjectStore, and the following ones:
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
  // Limits how many segments are read and verified at the same time before their upload. Each verification
  // occupies an I/O thread, which producers need too. There are two slots, so that one slow file does not
  // block all uploads.
  TransferSlots verifications_{2};
  TransferSlots recalls_{2};
  TransferSlots quota_users_{1};
  TransferQuota quota_;
  int64_t store_failures_ = 0;  // The number of consecutive failures, over all partitions.
  env::StopSignal stop_;
};

}  // namespace dohle::archive
