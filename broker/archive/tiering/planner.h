// Decides the next step for one replica of a tiered partition. The caller performs that step, observes the replica
// again, and repeats until nothing is left to do. No step depends on an earlier one having been remembered, so any
// broker can continue after a crash or an election. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/archive/catalog/catalog.h"
#include "broker/replica/tiered/tiered_log.h"

namespace dohle::archive {

struct TieringStep {
  enum class Action : uint8_t {
    kNone,
    // Remove the archived records from `offset` on, but keep their objects, which may be the only copy.
    kTruncateArchive,
    kClearArchive,     // Remove all chunks, even those set aside, because the topic is no longer tiered.
    kForgetRemote,     // Make this replica start at `offset`, because the archive has been cleared.
    kReleaseSetAside,  // Remove the expired chunks among those that an earlier truncation has kept.
    kTrimArchive,      // Remove the archived records below `offset`.
    kRaiseLogStart,    // Raise the log start offset to `offset`.
    kUpload,           // Append the local records in [offset, end) to the archive.
    // Append empty batches for [offset, end) to the archive, because a leader has deliberately removed those
    // records.
    kFill,
    kRecall,         // Prepend the archived records in [offset, end) to the local log.
    kReportMissing,  // Change nothing, because neither the archive nor the log has the records in [offset, end).
    // Only report a problem. The replica has lost files, and the archive differs from it from `offset` on.
    kReportConflict,
  };

  Action action = Action::kNone;
  Offset offset{0};
  Offset end{0};

  friend bool operator==(const TieringStep&, const TieringStep&) = default;
};

struct PlanOptions {
  int64_t now_ms = 0;          // The time on the wall clock.
  bool retention_due = false;  // If it is false, the plan omits the removals that can wait.
  // The log start offset as of the previous retention check, which the followers have had time to adopt.
  // Retention trims the archive only up to this offset. Otherwise a follower that becomes the leader could
  // have a lower log start offset, and would find records missing.
  Offset settled_start{0};
  // The start offset of the partition's backup. Retention does not trim the archive beyond this offset. The
  // backup follows the log start offset only with the next backup round, and a restore point that was sampled
  // before a deletion still needs the deleted records.
  Offset backup_start{INT64_MAX};
  // The size of the missing or damaged chunks, which does not count towards retention.bytes. While such a
  // chunk has been replaced only in part, the replaced records would otherwise count twice.
  int64_t unusable_bytes = 0;
  // False while the chunks in ArchivedLog::set_aside must be kept, because their loss is not acknowledged
  // yet.
  bool set_aside_may_expire = true;
  std::optional<Offset> reused_from;  // The result of replica::FindReusedOffset().
};

// Returns the next step for the replica whose state is `log`. If the catalog lacks the partition, `archived`
// must be an empty ArchivedLog. The catalog must have been refreshed after the last change of the replica's
// leader epoch or topic settings.
TieringStep PlanTiering(const replica::ObservedLog& log, const ArchivedLog& archived,
                        const PlanOptions& options);

// Returns the change of the catalog for `step`. For an upload, the caller adds the chunk and its epochs.
LogChange ChangeFor(const TieringStep& step, const PartitionId& partition, const replica::ObservedLog& log,
                    const ArchivedLog& archived, int64_t now_ms);

inline bool HasObjects(const ArchivedLog& archived) {
  return !archived.chunks.empty() || !archived.set_aside.empty();
}

// Describes `archived` for replica::RecordArchivedRange().
storage::ArchivedRange RangeOf(const ArchivedLog& archived);
// Like RangeOf(), but for replica::FindReusedOffset(), which suspects a rollback if a local record is newer
// than the whole archive. The maximum timestamp therefore also includes the upload times of the chunks. The
// timestamps of their records alone could cause a false alarm, because a chunk can lack records that another
// replica still has, for example after a compaction.
storage::ArchivedRange RangeWithUploadTimes(const ArchivedLog& archived);

// The sizes of one replica, for metrics.
struct TieredSizes {
  int64_t remote_bytes = 0;  // The chunks that have readable records.
  int64_t remote_chunks = 0;
  int64_t expired_bytes = 0;  // The other chunks, which the leader has yet to remove from the catalog.
  int64_t expired_chunks = 0;
  int64_t set_aside_bytes = 0;
  int64_t backlog_bytes = 0;  // The closed segments that wait for their upload.
  int64_t backlog_segments = 0;
  int64_t uploaded_local_bytes = 0;  // The local segments that the replica may drop.
};

TieredSizes MeasureSizes(const replica::ObservedLog& log, const ArchivedLog& archived);

// Returns how close the oldest chunk is to being removed by retention. If the record at the log start offset
// is not in the archive, the result has at most the field `limit_seconds`.
storage::RetentionHeadroom MeasureRemoteHeadroom(const replica::ObservedLog& log,
                                                 const ArchivedLog& archived);

}  // namespace dohle::archive
