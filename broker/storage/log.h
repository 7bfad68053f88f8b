// Stores the log of one partition in Apache Kafka's on-disk format, with its segments, indexes, producer
// state and leader epochs.
//
// Log decides in which order its parts change, because crash safety depends on that order:
//   PartitionDirectory     creates and renames the directory.
//   SegmentList            owns the segments, and adds, deletes and replaces them.
//   LogOffsets             holds the two start offsets, the log end offset and the recovery point.
//   LeaderEpochStore       holds the leader epochs and their checkpoint.
//   ProducerStates         detects duplicates and tracks transactions.
//   ProducerSnapshotFiles  stores the producer state.
// log_loader.h builds these parts from the files. log_reader.h, timestamp_search.h and retention.h read them, and
// remote_boundary.h changes them for tiered topics.
//
// A Log is not thread-safe. It belongs to the lane of its partition, so it may be used from any thread, but
// by one caller at a time. All methods are synchronous:
// - Append() writes to the page cache. If `may_block` is false, it returns kUnavailable instead of opening, creating
//   or reading a file, and the caller repeats the call on an I/O thread.
// - Read() reads only batch headers and index pages. If `may_block` is false, it returns kUnavailable instead
//   of waiting for the disk, and the caller repeats the call on an I/O thread.
// - A flush consists of PlanFlush(), FlushPlan::Execute() and MarkFlushed(), so that the lane is free during
//   the sync.
//
// Every method that returns a status can fail with the following codes:
// - kResourceExhausted means that the disk is full or that no file descriptor is available. kPermissionDenied
//   means that the disk is read-only. In both cases, the log remains usable.
// - kDataLoss means that the device has failed or that stored bytes are corrupt. If env::IsDeviceFailure() is
//   true for the status, the caller must take the log directory offline.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/storage/log_loader.h"
#include "broker/storage/log_reader.h"
#include "broker/storage/timestamp_search.h"
#include "lib/base/on_demand.h"
#include "lib/kafka/partition_history.h"

namespace dohle::storage {

struct ArchivedRange;
class RemoteBoundary;
struct RemotePrefix;
struct TierState;

class Log {
 public:
  Log(const Log&) = delete;

  // Loads the log in `options.directory`, or creates an empty log if the directory has no segments. After an
  // unclean shutdown, it recovers the records above the recovery point. It may read a lot of data, so it must
  // run on an I/O thread. Damage that does not prevent loading is reported by load_findings(), and other
  // damage causes kDataLoss.
  static StatusOr<std::unique_ptr<Log>> Open(const LogOpenOptions& options);
  // Returns a new, empty log without touching the disk, so that thousands can be created quickly.
  // CreateFiles() or the first write creates its directory and files. The checkpoint and recovery fields of
  // `options` are ignored.
  static std::unique_ptr<Log> Begin(const LogOpenOptions& options, const TopicId& topic_id);
  bool has_files() const { return segments_.active().has_files(); }
  // Creates the directory and the files of a new log. Does nothing if they have already been created. Returns
  // kDataLoss if a foreign directory of the same name exists. It must run on an I/O thread.
  Status CreateFiles();
  // Destroying a log without Close() has the same effect on its files as a crash of the process.
  ~Log();

  // Returns the problems that Open() noticed, or null if there were none.
  const LoadFindings* load_findings() const { return *findings_ == LoadFindings() ? nullptr : &*findings_; }
  // Describes the files of the log for the manifest of its log directory. It performs no I/O.
  LogInventory Inventory() const;
  // Stores `damage` in the log's directory, where the next Open() finds it. Blocks.
  Status SaveDamage(std::span<const Damage> damage) {
    return WriteDamageCheckpoint(file_system(), directory(), damage);
  }

  // Appends validated batches on the leader. It modifies `batches` in place to assign the offsets and the
  // leader epoch, and also the timestamp and the CRC if the topic uses LogAppendTime. A client appends
  // exactly one batch, and the other origins may append several. Rejections and duplicates are reported in
  // the result. `has_keys` states whether any of the records has a key, if the caller knows that. With
  // `only_duplicates`, a new batch is rejected with kInvalidRecord.
  StatusOr<AppendResult> Append(std::span<char> batches, AppendOrigin origin, LeaderEpoch leader_epoch,
                                int64_t now_ms, std::optional<bool> has_keys = std::nullopt,
                                bool only_duplicates = false, bool may_block = true);
  // Appends batches on a follower, exactly as the leader stored them. An incomplete last batch is ignored.
  // Returns kInvalidArgument if a batch overlaps earlier offsets, and kDataLoss if a batch is corrupt. In
  // both cases, nothing is written.
  StatusOr<AppendResult> AppendReplicated(std::span<const char> batches, int64_t now_ms,
                                          bool may_block = true);

  // Locates the batches to return for a fetch. Returns kOutOfRange if the offset is outside
  // [log_start_offset, log_end_offset]. Below the local start offset, the result is only a RemoteReadPlan.
  StatusOr<ReadResult> Read(const ReadOptions& options);

  // These searches serve ListOffsets, and return nothing if there is no such local record. If `deferred` is given,
  // they leave expensive batches to the caller (see timestamp_search.h).
  TimestampSearch::Result OffsetForTimestamp(int64_t timestamp_ms, Offset upper_bound,
                                             DeferredRecordSearch* deferred = nullptr) {
    return TimestampSearch(segments_, local_start_offset(), upper_bound, deferred)
        .FirstAtOrAfter(timestamp_ms);
  }
  // Returns the first record with the greatest timestamp in [local_start_offset, upper_bound) (KIP-734).
  TimestampSearch::Result MaxTimestamp(Offset upper_bound = Offset(INT64_MAX),
                                       DeferredRecordSearch* deferred = nullptr) {
    return TimestampSearch(segments_, local_start_offset(), std::min(upper_bound, log_end_offset()), deferred)
        .Newest();
  }
  // These three methods query the leader epoch cache. See LeaderEpochCache.
  LeaderEpoch EpochForOffset(Offset offset) const { return epochs().EpochFor(offset); }
  LeaderEpoch latest_epoch() const { return epochs().latest(); }
  EpochEnd EndOffsetForEpoch(LeaderEpoch epoch) const {
    return epochs().EndOffsetFor(epoch, log_end_offset());
  }
  // Records that `epoch` starts at `start_offset`. A new leader calls this with its log end offset. The entry
  // is not persisted until the epoch has records.
  Status AssignEpochStart(LeaderEpoch epoch, Offset start_offset);

  // Returns the first offset that clients can read. Use it for everything that a client or another broker sees.
  Offset log_start_offset() const { return offsets_.start(); }
  // Returns the first offset that the local files provide. Use it for everything that reads or describes the files.
  // It is the log start offset or the base offset of the first segment, whichever is higher.
  Offset local_start_offset() const { return offsets_.local_start(); }
  Offset log_end_offset() const { return offsets_.end(); }
  // Returns the offset below which all records are known to be on the disk.
  Offset recovery_point() const { return offsets_.recovery_point(); }
  // Returns true if the log start offset differs from the base offset of the first segment. It can then not
  // be derived from the files, and must be stored in the checkpoint.
  bool needs_log_start_checkpoint() const { return log_start_offset() != segments_.at(0).base_offset(); }
  uint64_t size_bytes() const { return segments_.bytes(); }
  uint64_t unflushed_bytes() const { return offsets_.unflushed_bytes(); }
  size_t segment_count() const { return segments_.size(); }
  const TopicPartition& partition() const { return directory_->partition(); }
  const std::string& directory() const { return directory_->path(); }
  env::FileSystem& file_system() const { return directory_->file_system(); }
  const LogConfig& config() const { return *config_; }
  const std::shared_ptr<const LogConfig>& shared_config() const { return config_; }
  void set_config(std::shared_ptr<const LogConfig> config);

  // The log updates the keys and the arrival times with every append and truncation. Callers add the results of
  // scans for keys and the offsets that clients look up.
  KeyTracker& keys() { return keys_; }
  kafka::PartitionHistory& history() { return history_; }
  // Returns whether any record of the log has a key, or nothing if that is unknown.
  std::optional<bool> HasKeys() const { return keys_.HasKeys(log_start_offset()); }

  // Returns the first offset of the oldest transaction that is open or whose marker is not yet committed, if
  // there is one. The last stable offset is the minimum of this offset and the high watermark.
  std::optional<Offset> first_unstable_offset() const;
  // Forgets the completed transactions whose markers are below `high_watermark`.
  void OnHighWatermark(Offset high_watermark) { producers_.OnHighWatermark(high_watermark); }
  // Call this function instead of OnHighWatermark() after the producer state was loaded or rebuilt. It makes each
  // aborted transaction hold the last stable offset again if its marker is at or above `high_watermark`. A deposed
  // leader may have written such a marker for a transaction that was in fact committed. The function blocks if it
  // must read a transaction index.
  void RestoreHighWatermark(Offset high_watermark);
  // Returns the number of producers for which the log keeps state.
  size_t producer_count() const { return producers_.producers().size(); }
  // Returns true if the log has state for the producer. The log accepts any sequence number from an unknown
  // producer, because that producer's state may have expired.
  bool KnowsProducer(ProducerId producer_id) const { return producers_.producers().contains(producer_id); }
  bool HasOngoingTransaction(ProducerId producer_id, ProducerEpoch epoch) const {
    return producers_.HasOngoingTransaction(producer_id, epoch);
  }
  std::vector<ProducerDescription> DescribeProducers() const { return producers_.Describe(); }
  // See ProducerStates::EvictIdleProducers() and ProducerStates::AllowGap().
  void EvictIdleProducers(size_t keep) { producers_.EvictIdleProducers(keep); }
  void AllowSequenceGap(ProducerId producer_id, int32_t sequence) {
    producers_.AllowGap(producer_id, sequence);
  }
  // Forgets producers without an open transaction that have been idle for producer.id.expiration.ms.
  void ExpireProducers(int64_t now_ms) {
    producers_.RemoveExpired(now_ms, config_->producer_id_expiration_ms);
  }

  // Selects how a plan is carried out. With kFiles, the caller calls FlushPlan::Execute(). With kFileSystem,
  // the caller syncs the whole file system instead.
  enum class FlushBy : uint8_t { kFiles, kFileSystem };
  // Starts a flush up to the current log end. If nothing needs to be flushed, the plan contains no files.
  StatusOr<FlushPlan> PlanFlush(FlushBy by = FlushBy::kFiles);
  // These methods return true if PlanFlush() could create a file or write to a closed segment, and if MarkFlushed()
  // could remove a file. The caller then runs them on an I/O thread.
  bool PlanFlushMayBlock() const;
  bool MarkFlushedMayBlock() const { return snapshots_.HasStrays(segments_); }
  // Completes a flush after a successful sync. It advances the recovery point, unless the log was truncated
  // after the plan was made.
  void MarkFlushed(const FlushPlan& plan, int64_t now_ms);
  // Performs all three steps of a flush. Blocks.
  Status Flush(int64_t now_ms) { return Execute(PlanFlush(), now_ms); }
  // Returns true if PlanFlush() would find something to sync.
  bool needs_flush() const;
  // Returns true if written files are being kept open for the next flush. The plan takes them over, so every
  // plan must be executed.
  bool has_unsynced_files() const;

  // Removes all records at and after `offset`. The truncation is synced, so that the removed records cannot
  // reappear behind later appends. It must run on an I/O thread.
  //
  // The batch that contains `offset` is removed as a whole. The log then ends at that batch's base offset, or
  // at the log start offset if that is higher. If `offset` is at or beyond the log end, only the leader
  // epochs that start there and have no records are removed. If it is among the remote records, the log
  // becomes empty at its log start offset.
  //
  // The recovery point may decrease. The caller must write its checkpoint before appending again.
  //
  // A failed truncation may have removed some or all of the records, and the log end offset reflects that.
  // If it could not update the leader epochs and the producer state, the next append, roll, flush or
  // truncation does so first, and blocks.
  Status TruncateTo(Offset offset);
  // Removes all records, and makes the log start and end at `offset`. If only the creation of the new files
  // fails, the log is nevertheless empty at `offset`, and the next write creates the files. An earlier
  // failure has the same effects as in TruncateTo().
  Status TruncateFullyAndStartAt(Offset offset);
  // Raises the log start offset, for DeleteRecords or to follow the leader. The next ApplyRetention() deletes
  // the segments below it. Returns kOutOfRange if `offset` is beyond the log end. The caller is responsible
  // for checking it against the high watermark. The local start offset rises too if it is below `offset`.
  // It blocks if it raises the offset.
  Status AdvanceLogStartOffset(Offset offset);
  // Deletes old segments according to retention.ms, retention.bytes and the log start offset, and forgets
  // expired producers. It never deletes records at or above `high_watermark`. Returns the number of deleted
  // segments. Some segments may have been deleted even if it fails.
  //
  // A tiered log applies the two settings only if it `leads`, and only if they also cover all its remote
  // records.
  StatusOr<int> ApplyRetention(int64_t now_ms, Offset high_watermark, bool leads = true);
  // Rolls the active segment if segment.ms has elapsed or if `force` is true. An empty segment is never
  // rolled.
  Status MaybeRoll(int64_t now_ms, bool force = false);
  // Returns the files that were renamed to *.deleted since the last call. The caller should remove them after
  // file.delete.delay.ms.
  std::vector<std::string> TakeDeletedFiles() { return segments_.TakeDeletedFiles(); }

  // Closes file descriptors that were not used since the last call. The next use opens them again. Files with
  // unsynced writes stay open.
  void CloseIdleFiles() { segments_.CloseIdleFiles(); }
  // Writes the buffered index entries and a producer snapshot for a clean shutdown, and syncs the log. The
  // log must not be used afterwards.
  Status Close() { return Execute(PlanClose(FlushBy::kFiles), last_flush_ms_); }
  // Does the same as Close(), but leaves the sync to the caller, so that one sync can cover many logs. The
  // caller carries out the plan and calls MarkFlushed(), as it does after PlanFlush().
  StatusOr<FlushPlan> PlanClose(FlushBy by);
  // Renames the log's directory to `directory`, for example when the partition is deleted. The rename is not
  // synced.
  Status RenameDirectory(const std::string& directory);
  // Does the same as RenameDirectory(), and syncs the rename so that it survives a power failure.
  Status RenameDurably(const std::string& directory);

  // The next group of methods serves tiered topics (KIP-405), with the types in tiered/. Those that return a
  // status block.
  //
  // Returns true if the oldest records are only in the object store.
  bool has_remote_prefix() const { return log_start_offset() < local_start_offset(); }
  // Returns true if the log must be treated as tiered. The settings alone can be out of date after a start.
  bool tiered() const { return config_->remote_storage_enable || has_remote_prefix(); }
  // Makes `remote` provide the records below the local start offset. Until then, RemoteReadPlan::source is
  // null.
  void AttachRemote(std::shared_ptr<RemoteLog> remote) { remote_ = std::move(remote); }
  const std::shared_ptr<RemoteLog>& remote() const { return remote_; }
  // Returns the state that only tiered logs need, and creates it if necessary.
  TierState& tier();
  // Records what the catalog has of this partition. It does nothing unless the topic is tiered.
  void RecordArchived(const ArchivedRange& archived);
  // Returns true if RecordArchived() has been called since the log was opened and the topic became tiered.
  bool archive_is_known() const;
  // Returns the offset below which the archive has the same records as this log, or kNoOffset if it is
  // unknown or empty.
  Offset archived_end() const;
  // Describes the records below `offset`, which is the local start offset or the base offset of a later
  // segment.
  StatusOr<RemotePrefix> PrefixBelow(Offset offset);
  // Deletes the closed segments that end at or below `offset`, and keeps the log start offset. The caller has
  // verified that they are archived. Some segments may have been deleted even if it fails.
  Status DropSegmentsBelow(Offset offset);
  // Does the same as TruncateFullyAndStartAt(), but the log then consists of the remote records of `prefix`.
  // If the prefix cannot be stored, the log becomes empty at the start offset of `prefix`.
  Status RestartAfter(const RemotePrefix& prefix);
  // Durably makes the sealed and synced `copy` the first segment by renaming its files. It must hold the last
  // remote records, and `producer_snapshot` is the state at its base offset. A failed call may have installed
  // it too.
  Status Prepend(const Segment& copy, std::string_view producer_snapshot, int64_t now_ms);

  // The remaining methods serve the background work on a log, which is compaction (LogCleaner), verification
  // (SegmentVerifier), repair (SegmentRepair) and moves (FutureLog). Those that return a status block.
  const SegmentList& segments() const { return segments_; }
  const LeaderEpochCache& epochs() const { return epochs_.cache(); }
  const ProducerStates& producers() const { return producers_; }
  // Starts a new active segment at the log end, unless the active segment is empty and already starts there.
  Status Roll(int64_t now_ms) { return RollAt(log_end_offset(), now_ms); }
  // Replaces segments with the result of their compaction. After a failure, the log may lack segments.
  Status InstallCleaned(const CleanedSegment& cleaned, int64_t now_ms);
  const CompactionState& compaction() const { return compaction_; }
  // Durably replaces compaction(). The caller does that before it makes the change that `state` describes.
  Status StoreCompaction(const CompactionState& state);
  // Durably records that the log may have gaps, before it receives batches that were compacted elsewhere.
  Status MarkCompacted();
  // Deletes the producer snapshots below `offset`. They may list open transactions whose markers are about to be
  // removed, and a replay from such a snapshot would never end those transactions.
  Status RemoveSnapshotsBelow(Offset offset) { return snapshots_.RemoveBelow(offset); }
  // Discards the producer state and the transaction indexes, and derives them from all local batches.
  Status RebuildProducers(int64_t now_ms);
  // Replaces the files of the inactive segment that has the same base offset as `copy`. If
  // `has_new_transactions` is true, the copy has transactional batches that were missing or damaged. The producer
  // state and the transaction indexes are then rebuilt from that segment on, because a recovery may have skipped
  // those batches.
  Status InstallRepaired(const Segment& copy, bool has_new_transactions);
  // Records that a repair has made the inactive segment at `base_offset` complete, or has found it complete.
  void MarkComplete(Offset base_offset);
  // Replaces the leader epochs with those in the batches.
  Status RebuildEpochs();
  // Takes over the state of `source` that cannot be rebuilt from the batches, such as the leader epochs and
  // producers whose records were deleted. Both logs must end at the same offset. The producer state is only
  // written to a snapshot, because `source` needs it until SwapProducers() is called. Returns kAborted if a
  // failed truncation has left the state of `source` out of date.
  Status CopyMetadataFrom(const Log& source);
  void SwapProducers(Log& other) { std::swap(producers_, other.producers_); }

 private:
  Log(LogState state, const LogOpenOptions& options);

  // Takes the keys and the history from the manifest, as far as it describes the loaded records. Blocks.
  void RestoreKeysAndHistory(const LogOpenOptions& options);
  // Returns true if a batch with `epoch` would be the first one after restored records (see kRestoreEpochGap).
  bool FollowsRestore(LeaderEpoch epoch) const;
  // Forgets the producers of those records, also in the files that describe the log end. It may block.
  Status ForgetRestoredProducers();
  // Finishes a truncation, and forgets restored producers before the first batch with `epoch`.
  Status PrepareAppend(LeaderEpoch epoch, bool may_block);
  std::optional<AppendResult> CheckProducers(const ParsedBatches& batches, AppendOrigin origin) const;
  StatusOr<AppendResult> Write(const ParsedBatches& batches, int64_t now_ms, std::optional<bool> has_keys,
                               bool may_block);
  // Returns true if one of the batches must be durable, or aborts a transaction that has records in this log.
  bool ApplyBatches(const ParsedBatches& batches);
  Status RollIfNeeded(const ParsedBatches& batches, int64_t now_ms, bool may_block);
  // Starts a new active segment. `dropping` is true if the caller deletes the old active segment next.
  Status RollAt(Offset base_offset, int64_t now_ms, bool dropping = false);
  // Deletes all segments except for the first `kept_segments`, and lowers the log end offset after each one.
  Status BeginTruncation(size_t kept_segments);
  // Adapts the indexes, the leader epochs and the producer state to the log end, and makes the truncation
  // durable. Does nothing unless a truncation is unfinished. It can be repeated after a failure.
  Status FinishTruncation();
  // Tries to finish a failed truncation at the offset that it has reached. Returns the error to report.
  Status AbortTruncation(const Status& cause);
  bool reached_flush_messages() const {
    return log_end_offset() - recovery_point() >= config_->flush_messages;
  }
  Status PrepareSegmentsForFlush(FlushBy by, FlushPlan& plan);
  Status Execute(const StatusOr<FlushPlan>& plan, int64_t now_ms);
  void RemoveStraySnapshots();
  RemoteBoundary boundary();

  const std::unique_ptr<PartitionDirectory> directory_;
  SegmentList segments_;
  LeaderEpochStore epochs_;
  ProducerSnapshotFiles snapshots_;
  ProducerStates producers_;
  LogOffsets offsets_;
  std::shared_ptr<RemoteLog> remote_;
  std::unique_ptr<TierState> tier_;  // It is null until tier() is called.
  OnDemand<LoadFindings> findings_;
  CompactionState compaction_;
  KeyTracker keys_;
  kafka::PartitionHistory history_;
  std::shared_ptr<const LogConfig> config_;
  int64_t last_flush_ms_;
  // True if a truncation has removed something, and FinishTruncation() has not succeeded since.
  bool truncation_unfinished_ = false;
};

}  // namespace dohle::storage
