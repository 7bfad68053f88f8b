// Provides the operations on a local replica that uploads, retention and recall need (KIP-405).
//
// The replica itself applies local retention and frees a filling volume. It relies on RecordArchivedRange()
// to learn which segments it may drop.
//
// Every function enters the partition's lane, so it may be called on any executor, but not within a lane. The
// partition must outlive the task. The errors are those of partition/errors.h. In particular,
// kFailedPrecondition means that the partition has left this broker, or that this broker does not lead it in
// the given epoch.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/replica/partition/partition.h"
#include "broker/storage/segment_export.h"
#include "broker/storage/tiered/archived_range.h"
#include "broker/storage/tiered/upload_listener.h"

namespace dohle::replica {

struct ObservedSegment {
  Offset base_offset{0};
  Offset end_offset{0};  // It is exclusive.
  uint64_t bytes = 0;
};

// A consistent snapshot of a replica.
struct ObservedLog {
  std::shared_ptr<const storage::LogConfig> config;
  bool leader = false;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  Offset log_start{0};
  Offset local_start{0};
  Offset last_stable{0};
  Offset high_watermark{0};
  Offset log_end{0};
  // False if the replica has lost files, and no longer knows the leader epochs at its log start offset. The
  // caller must then not delete records from the object store to make it match this replica.
  // RecordArchivedRange() restores the lost epochs.
  bool start_is_certain = true;
  // The offset up to which the object store is known to have the same records as this replica, so that the
  // local segments below it may be dropped. It is kNoOffset if it is unknown.
  Offset agreed_end = kNoOffset;
  bool attached = false;                    // True if a remote log is attached.
  std::vector<storage::EpochStart> epochs;  // They begin at `log_start`.
  // The last segment is the active one. The first one can begin below `local_start`.
  std::vector<ObservedSegment> segments;
  // The topic's settings delay the upload of the segments from this offset on. ObserveLog() does not set this
  // field, because computing it with storage::FirstDelayedOffset() blocks.
  Offset delayed_from{INT64_MAX};
};

// Returns ObservedLog::start_is_certain. Unlike the other functions, it must be called in the lane.
bool StartIsCertain(const storage::Log& log);

// Describes the replica without any I/O.
env::Task<StatusOr<ObservedLog>> ObserveLog(Partition& partition);

// Makes `remote` serve the reads below the local start offset, and makes the log notify `listener`. Either
// may be null. Both stay attached as long as the partition has its log, even if the topic is not tiered for
// some time.
env::Task<Status> AttachRemoteLog(Partition& partition, std::shared_ptr<storage::RemoteLog> remote,
                                  std::shared_ptr<storage::UploadListener> listener);

// Prepares the records from `from` to the end of their segment for an upload. This broker must lead in
// `leader_epoch`, unless that is kNoLeaderEpoch, which also allows a follower. The export has no bytes if
// compaction has removed all those records. The errors are:
// - kOutOfRange if `from` is not in a closed local segment.
// - kDataLoss if the range has known damage.
// - kUnavailable if the segment ends above the last stable offset. If `only_stable` is false, this check is
//   skipped, and the caller must make sure that it uses only stable records.
env::Task<StatusOr<storage::SegmentExport>> ExportSegment(Partition& partition, LeaderEpoch leader_epoch,
                                                          Offset from, bool only_stable = true);
// Rolls the active segment of a leader or a follower if it has records below `offset`. `now_ms` is the wall time.
env::Task<Status> CloseSegmentsBelow(Partition& partition, Offset offset, int64_t now_ms);
// Reports that an export had invalid batches, so that the replica verifies and repairs its log.
env::Task<void> ReportDamagedExport(Partition& partition);

// Tells a leader or a follower which of its records are in the object store. `archived` must come from a
// catalog that has just been refreshed. A leader should call this after every commit to the catalog, because
// ListOffsets and waiting followers use the result.
//
// Returns the new ObservedLog::agreed_end (see storage::AgreedEnd()). It is kNoOffset if the topic is not
// tiered, or if the archive is empty or starts above the local start offset. A later truncation lowers the
// offset, and disabling tiering clears it.
env::Task<StatusOr<Offset>> RecordArchivedRange(Partition& partition, storage::ArchivedRange archived);

// Detects local records that differ from the archived ones although they have the same offsets and leader
// epochs. That happens if both the replica and the metadata were replaced by older copies, and a leader epoch
// was then used again. Returns the offset from which the records differ, or nothing.
//
// The function looks for a local record in the archived range whose timestamp is newer than all archived
// ones. It returns nothing if the log cannot be read. It also returns nothing for a compacted log, because
// another replica may have removed a record with a future timestamp before it uploaded the range.
env::Task<std::optional<Offset>> FindReusedOffset(Partition& partition, storage::ArchivedRange archived);

// Raises the log start offset to `offset` if this broker leads in `leader_epoch`. The followers adopt it with
// their next fetch. Returns kOutOfRange if `offset` is above the high watermark.
env::Task<Status> RaiseLogStart(Partition& partition, LeaderEpoch leader_epoch, Offset offset);

// Raises the log start offset of a leader or a follower to `local_start`. Returns kAborted if the topic is
// tiered, or if the local start offset has changed.
env::Task<Status> ForgetRemoteRecords(Partition& partition, Offset local_start);

// Drops the segments that local retention has expired, and removes their files at once. `now_ms` is the wall
// time. Unlike the periodic retention check, this function does not roll an expired active segment. Each
// upload could otherwise cause a roll, and thus the next upload.
env::Task<Status> ApplyLocalRetention(Partition& partition, int64_t now_ms);

// Remote records that directly precede the local ones.
struct RecalledSegment {
  Offset base_offset{0};  // The base offset of the chunk or the log start offset, whichever is higher.
  Offset end_offset{0};   // The local start offset, which may be within the chunk.
  // Returns the next bytes of the chunk's batches, or an empty string at their end. The pieces may end within
  // a batch. Batches from `end_offset` on are ignored. The function is called outside the lane.
  std::function<env::Task<StatusOr<std::string>>()> read;
  std::vector<storage::AbortedTransactionEntry> aborted;  // See SegmentExport::aborted.
  bool gaps_expected = false;                             // See SegmentExport::gaps_expected.
  // The producer state at `base_offset`, which is in the footer of the previous chunk. It may be empty.
  std::string producer_snapshot;
};

// Writes `recalled` to a new first segment with its indexes, and lowers the local start offset. After a
// crash, the log has either the whole segment or none of it. Producers wait only while the files are renamed.
// Calls for the same partition must not overlap. Returns kAborted if the log has changed so that the segment
// no longer fits, kDataLoss if the batches are invalid, incomplete or from other leader epochs, and
// kResourceExhausted if the disk is too full.
env::Task<Status> PrependSegment(Partition& partition, RecalledSegment recalled, int64_t now_ms);

}  // namespace dohle::replica
