// Backs up one partition during one leader epoch, by performing the uploads that BackupPlanner asks for.
// Everything runs on the first executor.
#pragma once

#include <memory>
#include <vector>

#include "broker/archive/backup/pack_writer.h"
#include "broker/archive/catalog/cut_source.h"
#include "broker/archive/tiering/chunk_comparison.h"
#include "broker/archive/tiering/upload_probe.h"
#include "lib/base/check.h"
#include "lib/env/running_tasks.h"

namespace dohle::archive {

// Counts unfinished tasks, for which one coroutine can wait for a limited time.
class Countdown {
 public:
  void Add() { ++count_; }
  void Done() {
    DOHLE_CHECK(count_ > 0);
    if (--count_ == 0) zero_->Set(true);
  }
  bool finished() const { return count_ == 0; }
  env::Task<void> Wait(absl::Duration limit) {
    zero_ = std::make_shared<env::OneShot<bool>>();
    if (!finished() && limit > absl::ZeroDuration()) (void)co_await zero_->WaitFor(limit);
  }

 private:
  int count_ = 0;
  std::shared_ptr<env::OneShot<bool>> zero_ = std::make_shared<env::OneShot<bool>>();
};

// Tracks the uploads of new records that one backup round has started. Uploads that have not finished when
// the round ends continue in the background.
struct RoundUploads {
  std::atomic<bool> current{true};  // It becomes false when the next round begins its uploads.
  Countdown exporting;
  Countdown uploading;
};

// A small upload of new records whose files are open, and which waits to be written into one pack together
// with those of other partitions.
struct SharedPackEntry {
  PackJob* job;
  std::shared_ptr<env::OneShot<bool>> done;
};

// A snapshot uploads a partition's whole log again. It is optional if it only saves space in the bucket. At
// most this many optional snapshots run at a time. Further ones are postponed to a later round instead of
// being queued, because a partition cannot merge its small extents while its snapshot waits in a queue.
inline constexpr int kMaxOptionalSnapshots = 4;

// Holds what all partitions of a broker share.
struct BackupContext {
  env::Executor& executor() const { return *env.executors.front(); }

  const BackupOptions options;
  env::Env& env;
  CatalogClient& catalog;
  object_store::ObjectStore& store;
  env::StopSignal stop;
  env::RunningTasks running;
  PackWriter writer{options, env, catalog, store, stop};
  UploadProbe probe{env, catalog, store, running};
  std::vector<SharedPackEntry> unpacked;
  // These slots limit the background jobs of each kind. A job opens its files only when it has a slot. The
  // kinds do not share their slots, because a snapshot (an upload of a whole log) can take hours.
  TransferSlots backlogs{4};
  TransferSlots merges{4};
  TransferSlots comparisons{16};
  TransferSlots snapshots{2 * kMaxOptionalSnapshots};
  int optional_snapshots = 0;
};

// The object must be owned by a shared_ptr.
class LeaderBackup : public std::enable_shared_from_this<LeaderBackup> {
 public:
  // `context` must outlive the object.
  LeaderBackup(BackupContext& context, std::shared_ptr<replica::Partition> partition);

  const LogSample& sample() const { return sample_; }
  void SetSample(LogSample sample);
  // Starts to upload the new records up to the sampled high watermark, unless an earlier upload of new
  // records is still in progress.
  void BeginRound(const Catalog& catalog, const std::shared_ptr<RoundUploads>& round);
  // Adds the partition's result of this round to `cut`. If the planner wants to merge small extents or to
  // upload the whole log again, the method also starts that upload in the background.
  void Report(const Catalog& catalog, UploadedCut& cut);
  // Returns true if the backup cannot continue until the whole log has been uploaded again, and that upload
  // has stored another pack since the last call.
  bool TakeSnapshotProgress() { return std::exchange(snapshot_packs_, 0) > 0; }
  // Makes the uploads end soon.
  void Close() { open_ = false; }

 private:
  using Hold = env::RunningTasks::Hold;

  // Returns true if the log must be compared with the objects that earlier leaders have uploaded, before the
  // backup may be extended. After a rollback, those objects can hold other records in the same leader epoch
  // (see chunk_comparison.h).
  bool NeedsComparison(const Catalog& catalog);
  // Compares them, and then begins `round`.
  env::Task<void> Compare(std::shared_ptr<RoundUploads> round, std::shared_ptr<LeaderBackup>, Hold);
  void StartAppend(const Catalog& catalog, const std::shared_ptr<RoundUploads>& round);
  // If this leader lacks or has replaced records that are in the backup, the method reports their loss.
  // Returns true until that loss is recorded in the metadata. The backup must not be changed before then.
  bool AwaitsLossReport(const Catalog& catalog) const;
  // Returns the planner's next plan. If the controller has refused this partition's uploads repeatedly, the
  // uploads are removed from the plan until the controller has accepted a test upload (see upload_probe.h).
  BackupPlan Plan(const Catalog& catalog);
  // Returns true if the last plan was empty, and nothing has happened that could change it.
  bool IsQuiet(const Catalog& catalog) const;
  env::Task<void> Append(UploadRequest request, std::shared_ptr<RoundUploads> round,
                         std::shared_ptr<LeaderBackup>, Hold);
  // Uploads the next part of the records up to the latest sampled high watermark. Returns false if nothing
  // remains, or if the rest is left to the next round. `round` is null if the upload continues in the
  // background after its round has ended.
  env::Task<bool> ContinueAppend(const RoundUploads* round);
  env::Task<void> Rewrite(UploadRequest request, std::shared_ptr<LeaderBackup>, Hold);
  // These methods pass the result to the planner, and return false after a failure.
  env::Task<bool> RewriteInSlot(UploadRequest request);
  env::Task<bool> Finish(PackJob& job);

  BackupContext& context_;
  const std::shared_ptr<replica::Partition> partition_;
  const PartitionId id_;
  BackupPlanner planner_;
  LogSample sample_;
  std::atomic<bool> open_{true};
  // True once a restore point has covered this partition in this leader epoch. Its background uploads then
  // take priority over those of partitions that are still uploading their history.
  std::atomic<bool> was_covered_{false};
  // After a rollback, the bucket can already hold records with this leader's epoch or a later one. This is
  // the end offset of those records, and the log is compared with them until it has reached that offset. The
  // value is 0 if there are no such records, and is absent before the first plan.
  std::optional<Offset> inherited_end_;
  // The result of the last comparison of the log with the uploaded objects. The next two members hold the
  // high watermark and the catalog's sequence at the time when that comparison began.
  ReusedObjects reused_;
  Offset compared_end_ = kNoOffset;
  int64_t compared_sequence_ = -1;
  bool comparison_failed_ = false;
  bool appending_ = false;  // It is also true during a comparison.
  bool rewriting_ = false;
  int rewrite_failures_ = 0;
  uint64_t snapshot_packs_ = 0;
  env::MonotonicTime rewrite_at_;
  env::MonotonicTime refused_at_;
  env::MonotonicTime quiet_until_;
  // The sequences of the BackupLog and the ArchivedLog in the last plan.
  std::pair<int64_t, int64_t> quiet_sequences_;
};

}  // namespace dohle::archive
