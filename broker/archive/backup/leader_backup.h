// Carries out the plans for one partition during one leader epoch. Everything runs on the first executor.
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

// The appends that one round has started. Those that outlast it continue in the background.
struct RoundUploads {
  std::atomic<bool> current{true};  // It becomes false when the next round begins its uploads.
  Countdown exporting;
  Countdown uploading;
};

// An exported append that waits for a shared pack.
struct SharedPackEntry {
  PackJob* job;
  std::shared_ptr<env::OneShot<bool>> done;
};

// Limits the concurrent snapshots that only save space. Further ones are left to a later round, because a partition
// cannot merge its extents while its snapshot waits in a queue.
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
  // A job in the background opens its files only when it has one of these slots. Each kind has its own, because
  // a snapshot can take hours.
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
  // Starts to upload the records up to the sample, unless an earlier append is still in progress.
  void BeginRound(const Catalog& catalog, const std::shared_ptr<RoundUploads>& round);
  // Adds the partition to `cut`, and starts a rewrite if one is due.
  void Report(const Catalog& catalog, UploadedCut& cut);
  // Returns true if a snapshot for which the backup waits has advanced since the last call.
  bool TakeSnapshotProgress() { return std::exchange(snapshot_packs_, 0) > 0; }
  // Makes the uploads end soon.
  void Close() { open_ = false; }

 private:
  using Hold = env::RunningTasks::Hold;

  // Returns true if the sample reaches objects of earlier leaders that have not been compared with the log.
  bool NeedsComparison(const Catalog& catalog);
  // Compares them, and then begins `round`.
  env::Task<void> Compare(std::shared_ptr<RoundUploads> round, std::shared_ptr<LeaderBackup>, Hold);
  void StartAppend(const Catalog& catalog, const std::shared_ptr<RoundUploads>& round);
  // Reports the records that the backup would have to give up, and returns true until the metadata has their loss.
  bool AwaitsLossReport(const Catalog& catalog) const;
  // After repeated refusals, the plan has no uploads until the controller has accepted a probe.
  BackupPlan Plan(const Catalog& catalog);
  // Returns true if the last plan was empty, and nothing has happened that could change it.
  bool IsQuiet(const Catalog& catalog) const;
  env::Task<void> Append(UploadRequest request, std::shared_ptr<RoundUploads> round,
                         std::shared_ptr<LeaderBackup>, Hold);
  // Uploads the next part of the records up to the latest sample. Returns false if the rest is left to the next
  // round. `round` is null in the background.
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
  // A partition that has been in a point catches up before those that are uploading their history.
  std::atomic<bool> was_covered_{false};
  // The end of the objects that this leader has found, if its log can still grow into them with the same epoch. It is
  // otherwise 0, and unset before the first plan.
  std::optional<Offset> inherited_end_;
  // The result of the last comparison, with the high watermark and the sequence of the catalog at its start.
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
