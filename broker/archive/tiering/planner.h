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
    kTruncateArchive,  // Set the archived records from `offset` on aside, because they may be the only copy.
    kClearArchive,     // Remove all chunks, even those set aside, because the topic is no longer tiered.
    kForgetRemote,     // Make this replica start at `offset`, because the archive has been cleared.
    kReleaseSetAside,  // Remove the chunks that were set aside and have expired.
    kTrimArchive,      // Remove the archived records below `offset`.
    kRaiseLogStart,    // Raise the log start offset to `offset`.
    kUpload,           // Append the local records in [offset, end) to the archive.
    kFill,    // Append empty batches for [offset, end), whose records a leader has removed deliberately.
    kRecall,  // Prepend the archived records in [offset, end) to the local log.
    kReportMissing,  // Change nothing, because neither the archive nor the log has the records in [offset, end).
    kReportConflict,  // Change nothing, because the archive differs from a damaged replica from `offset` on.
  };

  Action action = Action::kNone;
  Offset offset{0};
  Offset end{0};

  friend bool operator==(const TieringStep&, const TieringStep&) = default;
};

struct PlanOptions {
  int64_t now_ms = 0;          // The time on the wall clock.
  bool retention_due = false;  // If it is false, the plan omits the removals that can wait.
  // A log start offset that the followers have had time to adopt. Retention trims the archive only this far, so that
  // the next leader finds the records that it expects.
  Offset settled_start{0};
  // The start of the partition's backup, which follows the log start offset in each round. A point that was
  // sampled before a deletion still needs the chunks above it.
  Offset backup_start{INT64_MAX};
  // The size of the chunks that are unusable. A partial replacement would make their records count twice.
  int64_t unusable_bytes = 0;
  bool set_aside_may_expire = true;   // It is false until the loss of those chunks is acknowledged.
  std::optional<Offset> reused_from;  // The result of replica::FindReusedOffset().
};

// Returns the next step. `archived` is a default value if the catalog lacks the partition. It must come from a catalog
// that was refreshed after the leader epoch and the settings of `log` began.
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
// Describes it for replica::FindReusedOffset(). The timestamp also covers the times of the uploads, because a chunk can
// lack records of the same history that another replica still has, for example after a compaction.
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

// Returns how close the oldest chunk is to its removal by retention. If the archive lacks the first record of the log,
// only `limit_seconds` can be set.
storage::RetentionHeadroom MeasureRemoteHeadroom(const replica::ObservedLog& log,
                                                 const ArchivedLog& archived);

}  // namespace dohle::archive
