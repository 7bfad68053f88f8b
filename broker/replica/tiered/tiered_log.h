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
  // False if the replica has lost several files, and with them the leader epochs at its log start. The
  // archive must then be neither trimmed nor truncated to match this replica. RecordArchivedRange() restores
  // lost epochs.
  bool start_is_certain = true;
  // The offset below which segments may be dropped, or kNoOffset if it is unknown.
  Offset agreed_end = kNoOffset;
  bool attached = false;                    // True if a remote log is attached.
  std::vector<storage::EpochStart> epochs;  // They begin at `log_start`.
  // The last segment is the active one. The first one can begin below `local_start`.
  std::vector<ObservedSegment> segments;
  // The segments from this offset on need not be uploaded yet. ObserveLog() does not set it, because
  // storage::FirstDelayedOffset() blocks.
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

// Exports the records from `from` to the end of their segment, if this broker leads in `leader_epoch`. The
// export has no bytes if compaction has removed all those records. Returns kOutOfRange if `from` is not in a
// closed local segment, kUnavailable if the segment ends above the last stable offset, and kDataLoss if the
// range has known damage. With kNoLeaderEpoch, a follower exports too. If `only_stable` is false, the caller
// must make sure that it uses only stable records.
env::Task<StatusOr<storage::SegmentExport>> ExportSegment(Partition& partition, LeaderEpoch leader_epoch,
                                                          Offset from, bool only_stable = true);
// Rolls the active segment of a leader or a follower if it has records below `offset`. `now_ms` is the wall time.
env::Task<Status> CloseSegmentsBelow(Partition& partition, Offset offset, int64_t now_ms);
// Reports that an export had invalid batches, so that the replica verifies and repairs its log.
env::Task<void> ReportDamagedExport(Partition& partition);

// Records what a freshly refreshed catalog has of this partition, on a leader or a follower. Returns the new
// ObservedLog::agreed_end, which is storage::AgreedEnd(). It is kNoOffset if the topic is not tiered, or if
// the archive is empty or starts above the local start offset. A later truncation lowers the offset, and
// disabling tiering clears it. A leader should call this after every commit, because ListOffsets and waiting
// followers use the result.
env::Task<StatusOr<Offset>> RecordArchivedRange(Partition& partition, storage::ArchivedRange archived);

// Returns the offset from which the local records differ from `archived` despite equal leader epochs, or nothing. That
// happens if the replica and the metadata were both replaced by older copies, and have used an epoch again. The evidence
// is a local record that is newer than all archived ones. A replica that cannot be read provides none. Neither does one
// that was compacted, because another replica may have removed a record from the future before it uploaded the chunk.
env::Task<std::optional<Offset>> FindReusedOffset(Partition& partition, storage::ArchivedRange archived);

// Raises the log start offset to `offset` if this broker leads in `leader_epoch`. The followers adopt it with
// their next fetch. Returns kOutOfRange if `offset` is above the high watermark.
env::Task<Status> RaiseLogStart(Partition& partition, LeaderEpoch leader_epoch, Offset offset);

// Raises the log start offset of a leader or a follower to `local_start`. Returns kAborted if the topic is
// tiered, or if the local start offset has changed.
env::Task<Status> ForgetRemoteRecords(Partition& partition, Offset local_start);

// Drops the segments that local retention has expired, and removes their files at once. Only the periodic
// retention check also rolls an expired active segment, because each upload could otherwise cause the next
// one. `now_ms` is the wall time.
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
