// Uploads batches from the local logs into packs, which are the objects of the backup. It keeps within the
// broker's limits on concurrency, memory and rate, and never changes the catalog. All calls must be made on
// one executor, and they may overlap. The arguments of a task must outlive it.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "broker/archive/backup/log_export.h"
#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/tiering/transfer_slots.h"
#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// One UploadRequest while it is being carried out.
struct PackJob {
  replica::Partition& partition;
  LeaderEpoch leader_epoch;
  UploadRequest request;
  const std::atomic<bool>& wanted;   // The job ends early, with kUploading, once this is false.
  bool urgent = false;               // If true, the job goes first, and the quota does not apply.
  uint64_t* stored_packs = nullptr;  // If it is not null, it counts the progress.
  LogExport records;
  UploadResult result;
};

class PackWriter {
 public:
  // All references must outlive this object. The broker must have received the catalog before it writes a
  // pack.
  PackWriter(const BackupOptions& options, env::Env& env, const CatalogClient& catalog,
             object_store::ObjectStore& store, env::StopSignal& stop)
      : options_(options), env_(env), catalog_(catalog), store_(store), stop_(stop) {}

  // Sets `job.records` and returns true, or sets `job.result` and returns false.
  env::Task<bool> Export(PackJob& job);
  // These methods upload the records that Export() has opened, and set the results of the jobs. WriteOwn()
  // writes one or more packs for a single job. WriteShared() writes one pack for all `jobs`, whose records
  // must fit into it, and returns whether that pack was stored.
  env::Task<void> WriteOwn(PackJob& job);
  env::Task<bool> WriteShared(const std::vector<PackJob*>& jobs);
  // If the job has found damage that the replica does not know of yet, this requests a verification of the
  // replica. The method enters the partition's lane.
  static env::Task<void> ReportDamage(const PackJob& job);

 private:
  struct OwnPacks;

  env::Task<void> WriteParts(OwnPacks& packs);
  // WritePart() uploads the next part of a job's records as one pack, and returns its size. ReadPart() reads
  // that part into `content`, and returns the index of its extent in the job's result.
  env::Task<uint64_t> WritePart(OwnPacks& packs);
  env::Task<std::optional<size_t>> ReadPart(OwnPacks& packs, env::FileSlice& content);
  env::Task<bool> WriteSharedInSlot(const std::vector<PackJob*>& jobs);
  // Returns true if `extent` may be uploaded, and otherwise records the reason in the job's result.
  bool Accept(PackJob& job, const StatusOr<Extent>& extent) const;
  // Creates a pack, and retries after errors. Returns nothing if that fails.
  env::Task<std::optional<PackId>> Store(env::FileSlice content, uint32_t crc, int attempts);

  const BackupOptions& options_;
  env::Env& env_;
  const CatalogClient& catalog_;
  object_store::ObjectStore& store_;
  env::StopSignal& stop_;
  // These slots limit the concurrent uploads, each of which holds at most one pack in memory. The packs that
  // several partitions share have their own slots, so that a partition with a large backlog cannot delay
  // them.
  TransferSlots shared_packs_{4};
  TransferSlots own_packs_{6};
  TransferSlots background_packs_{4};  // This is the share of `own_packs_` for jobs that are not urgent.
  // These slots limit the concurrent reads of segments. Each read occupies an I/O thread, which producers
  // need too.
  TransferSlots shared_reads_{1};
  TransferSlots other_reads_{2};
};

}  // namespace dohle::archive
