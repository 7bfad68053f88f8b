// Copies batches from the local logs into packs, within the broker's limits on concurrency, memory and rate. It
// never changes the catalog. All calls must be made on one executor, and they may overlap. The arguments of a
// task must outlive it.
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
  // All references must outlive this object. The catalog must be known before a pack is written.
  PackWriter(const BackupOptions& options, env::Env& env, const CatalogClient& catalog,
             object_store::ObjectStore& store, env::StopSignal& stop)
      : options_(options), env_(env), catalog_(catalog), store_(store), stop_(stop) {}

  // Sets `job.records` and returns true, or sets `job.result` and returns false.
  env::Task<bool> Export(PackJob& job);
  // These methods upload the exported records, and set the results of the jobs.
  // WriteShared() makes one pack, into which all records must fit, and returns whether it has stored it.
  env::Task<void> WriteOwn(PackJob& job);
  env::Task<bool> WriteShared(const std::vector<PackJob*>& jobs);
  // Requests a verification of the replica if the job has met unknown damage. It enters the partition's lane.
  static env::Task<void> ReportDamage(const PackJob& job);

 private:
  struct OwnPacks;

  env::Task<void> WriteParts(OwnPacks& packs);
  // These methods return the size of the next part, and the position of its extent in the job's result.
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
  // A slot holds at most one pack in memory. Shared packs have separate slots, so no backlog can delay them.
  TransferSlots shared_packs_{4};
  TransferSlots own_packs_{6};
  TransferSlots background_packs_{4};  // This is the share of `own_packs_` for jobs that are not urgent.
  // Each of these occupies an I/O thread, which producers need too.
  TransferSlots shared_reads_{1};
  TransferSlots other_reads_{2};
};

}  // namespace dohle::archive
