// Decides how the backup of one partition follows the log of its leader. It performs no I/O.
//
// Compaction restricts how a backup may be assembled. A range of offsets is "dense" if compaction has removed
// none of its records. A "snapshot" is an upload of the log from one replica's files as they were at one
// moment. The planner keeps two invariants:
// - Only one snapshot, at the start of the backup, may contain compacted records, and all later records are
//   dense. A backup that mixed two compactions could keep a value whose tombstone has been removed.
// - The backup ends at or above the high watermark at the time of that snapshot. Otherwise it could lack both
//   a value that compaction has removed and the newer value of the same key.
#pragma once

#include <optional>
#include <vector>

#include "broker/archive/backup/backup_options.h"
#include "broker/archive/catalog/catalog.h"

namespace dohle::archive {

// The state of a leader's log at the moment when a backup round has sampled it.
struct LogSample {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // This is set if the log is not a reliable source at present, and holds the reason. The backup must then
  // stay unchanged.
  std::optional<StaleCause> unusable;
  Offset log_start{0};
  Offset local_start{0};
  Offset last_stable{0};
  Offset high_watermark{0};
  bool tiered = false;
  std::optional<uint64_t> compacted_bytes;  // The size of the log, if the topic is or was compacted.
  std::vector<storage::EpochStart> epochs;
  // If a replica and the metadata were rolled back to older copies, a leader epoch can be used twice. The
  // bucket can then hold records that differ from the log's, although their offsets and leader epochs are the
  // same (see ReusedObjects). `extents_differ_from` is the offset at which such a difference begins in the
  // backup's extents, and `chunks_differ_from` is where it begins in the chunks of tiered storage. Each is
  // absent if no difference is known.
  std::optional<Offset> extents_differ_from = {};
  std::optional<Offset> chunks_differ_from = {};
};

// A request to upload the local batches in [from, end).
struct UploadRequest {
  enum class Kind : uint8_t {
    // Extends the backup. Compaction must not have removed any of the records. A partial upload is still
    // useful.
    kAppend,
    // Replaces many small extents. Compaction must not have removed any of the records, and all must be
    // uploaded.
    kMerge,
    // Replaces the backup from its start on. The records may be compacted, and all must be uploaded.
    kSnapshot,
  };
  Kind kind = Kind::kAppend;
  Offset from{0};
  Offset end{0};  // kNoOffset stands for the high watermark at the time of the export.
};

struct UploadResult {
  std::vector<Extent> extents;  // The consecutive extents that were stored, even if a later one has failed.
  Offset high_watermark{0};     // Its value at the time of the export.
  // True if the upload has stopped because compaction has removed records from its range.
  bool sparse = false;
  std::optional<StaleCause> failure;
};

struct BackupPlan {
  std::optional<BackupChange> change;
  // The reason why the backup will not reach the sampled high watermark, even after `change`. It is absent if
  // the backup will reach it.
  std::optional<StaleCause> stale;
  // The uploads to start. `append` adds new records, and `rewrite` is a merge or a snapshot. The caller
  // ignores each of them while an earlier upload of the same kind is in progress.
  std::optional<UploadRequest> append;
  std::optional<UploadRequest> rewrite;
};

// Checks whether `backup` has records that the leader in `sample` lacks or has replaced, for example after an
// unclean election. If so, it returns a loss in which the cause, the offsets and the leader epoch are set.
// Returns nothing if there are no such records, or if the sample cannot prove that there are.
std::optional<kafka::Loss> LossOfBackup(const BackupLog& backup, const LogSample& sample);

// Plans the backup of one partition during one leader epoch. It remembers the uploads that are not committed
// yet, and is not thread-safe.
class BackupPlanner {
 public:
  // `options` must outlive the object. `random_bits` selects a jitter that lowers the planner's age and
  // extent count limits by up to a quarter.
  BackupPlanner(const BackupOptions& options, PartitionId id, uint64_t random_bits)
      : options_(options), id_(id), jitter_(1 - static_cast<double>(random_bits % 256) / 1024) {}

  // Must be called at the start of each backup round, with a catalog that includes all earlier rounds.
  // Forgets the uploads that the controller has committed or refused since, and returns true if it has
  // refused them. If the previous round has failed as a whole, the uploads are kept and reported again.
  bool BeginRound(const Catalog& catalog);
  // Returns how many times in a row the controller has refused this partition's uploads.
  int refusals() const { return refusals_; }
  // May be called at any time with the latest sample. `now_ms` is the wall time.
  BackupPlan Plan(const LogSample& sample, const Catalog& catalog, int64_t now_ms);
  // Records that the result of the last Plan() is being sent to the controller.
  void OnReported();
  void OnUploaded(const UploadRequest& request, UploadResult result);

 private:
  struct Uncommitted {
    UploadResult upload;
    bool snapshot = false;
    // True if the last plan could not use this upload yet. The sampled high watermark was below its end or,
    // for a snapshot, the backup would have ended below the high watermark at the time of the snapshot.
    bool waits = false;
    int reports = 0;
  };

  // The sequence numbers that the catalog and the partition's backup had when Plan() returned a change with
  // new extents. BeginRound() compares them with a later catalog to learn whether the change was committed.
  struct Basis {
    int64_t catalog_sequence;
    int64_t backup_sequence;
  };

  // Adds `uncommitted` to `draft` if it fits.
  void Apply(Uncommitted& uncommitted, const LogSample& sample, BackupLog& draft) const;
  std::optional<UploadRequest> PlanMerge(const BackupLog& draft, const LogSample& sample,
                                         int64_t now_ms) const;
  bool SnapshotIsDue(const BackupLog& draft, const LogSample& sample, int64_t now_ms) const;
  bool IsOlder(const Extent& extent, absl::Duration age, int64_t now_ms) const {
    return absl::Milliseconds(now_ms - extent.upload_time_ms) >= age * jitter_;
  }

  const BackupOptions& options_;
  const PartitionId id_;
  const double jitter_;
  std::vector<Uncommitted> uncommitted_;
  std::optional<Basis> planned_;
  std::optional<Basis> reported_;
  int refusals_ = 0;
  // The offset at which an append has last met compacted records. If the backup ends there, only a snapshot
  // can extend it.
  Offset sparse_at_ = kNoOffset;
  // Extents below this offset are not merged, because an earlier merge has found their local records
  // compacted or damaged.
  Offset mergeable_from_{0};
  std::optional<StaleCause> failure_;  // The result of the last attempt to extend the backup.
};

}  // namespace dohle::archive
