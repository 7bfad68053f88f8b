// Decides how the backup of one partition follows the log of its leader. It performs no I/O.
//
// A backup always consists of a prefix from one snapshot of a replica's files, followed by dense records, and it
// ends at or above the high watermark of that snapshot. A mixture of two compactions could keep a value whose
// tombstone has been removed. An earlier end could lack both a value and its successor.
#pragma once

#include <optional>
#include <vector>

#include "broker/archive/backup/backup_options.h"
#include "broker/archive/catalog/catalog.h"

namespace dohle::archive {

// The state of a leader's log at a cut.
struct LogSample {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  std::optional<StaleCause> unusable;  // If it is set, the backup must not be adapted to this log.
  Offset log_start{0};
  Offset local_start{0};
  Offset last_stable{0};
  Offset high_watermark{0};
  bool tiered = false;
  std::optional<uint64_t> compacted_bytes;  // The size of the log, if the topic is or was compacted.
  std::vector<storage::EpochStart> epochs;
  // The offsets from which the extents and the chunks have other records despite equal epochs (see ReusedObjects).
  std::optional<Offset> extents_differ_from = {};
  std::optional<Offset> chunks_differ_from = {};
};

// A request to upload the local batches in [from, end).
struct UploadRequest {
  enum class Kind : uint8_t {
    kAppend,    // The records continue the backup. They must be dense, and any first part of them is useful.
    kMerge,     // The records replace small extents. They must be dense and complete.
    kSnapshot,  // The records replace the whole prefix. They must be complete.
  };
  Kind kind = Kind::kAppend;
  Offset from{0};
  Offset end{0};  // kNoOffset stands for the high watermark at the time of the export.
};

struct UploadResult {
  std::vector<Extent> extents;  // The consecutive extents that were stored, even if a later one has failed.
  Offset high_watermark{0};     // Its value at the time of the export.
  bool sparse = false;          // True if the upload has stopped at records that are not dense.
  std::optional<StaleCause> failure;
};

struct BackupPlan {
  std::optional<BackupChange> change;
  std::optional<StaleCause> stale;  // It is absent if the backup ends at the cut after the change.
  // The caller ignores `append` while an earlier append is in progress, and treats `rewrite` likewise.
  std::optional<UploadRequest> append;
  std::optional<UploadRequest> rewrite;
};

// Returns the cause, the offsets and the leader epoch of the records that `backup` has, and that the sampled leader
// has replaced or lacks. Returns nothing if there are none, or if the sample cannot prove it.
std::optional<kafka::Loss> LossOfBackup(const BackupLog& backup, const LogSample& sample);

// One object serves one leader epoch. It remembers the uploads that are not committed yet, and is not thread-safe.
class BackupPlanner {
 public:
  // `options` must outlive the object. `random_bits` selects the jitter.
  BackupPlanner(const BackupOptions& options, PartitionId id, uint64_t random_bits)
      : options_(options), id_(id), jitter_(1 - static_cast<double>(random_bits % 256) / 1024) {}

  // Forgets the uploads that earlier rounds have committed or refused, and returns true after a refusal. The uploads
  // of a round that has failed are reported again. `catalog` must include those rounds.
  bool BeginRound(const Catalog& catalog);
  // Returns the number of rounds that have refused uploads since one has accepted them.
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
    bool waits = false;  // True if the last plan has not reached the high watermark of the snapshot.
    int reports = 0;
  };

  // The state of the catalog on which a change with new extents is based.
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
  Offset sparse_at_ = kNoOffset;       // A backup that ends here can only continue with a snapshot.
  Offset mergeable_from_{0};           // A merge below this offset has met compaction or damage.
  std::optional<StaleCause> failure_;  // The result of the last attempt to extend the backup.
};

}  // namespace dohle::archive
