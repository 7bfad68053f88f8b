// Stores the log of one partition in Apache Kafka's on-disk format, with its segments, indexes, producer
// state and leader epochs.
//
// A Log is not thread-safe. It belongs to the lane of its partition, so it may be used from any thread, but
// by one caller at a time. All methods are synchronous:
// - Append() writes to the page cache.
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

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/storage/damage.h"
#include "broker/storage/log_config.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

class DeferredRecordSearch;
class LeaderEpochCache;
class ProducerSnapshotFiles;
class ProducerStates;
class Segment;
class SegmentList;
struct BatchHeader;
struct EndTransactionMarker;
struct ProducerDescription;  // This is defined in producer_state.h.

struct LogOpenOptions {
  env::FileSystem* file_system = nullptr;  // It must outlive the log.
  // The partition's directory, such as "/data/topic-0". Log::Open() requires it to exist.
  std::string directory;
  TopicPartition partition;
  std::shared_ptr<const LogConfig> config;
  Offset log_start_offset{0};  // The value from the checkpoint, or 0 if there is none.
  Offset recovery_point{0};    // The value from the checkpoint, or 0 if there is none.
  // True if the log was closed by a clean shutdown (.kafka_cleanshutdown). Recovery is then skipped.
  bool clean_shutdown = false;
  // True if compaction has reached beyond the recovery point. Recovery then accepts a gap between two
  // segments and does not treat it as a lost tail.
  bool was_cleaned = false;
  // True if the two offsets above come from the checkpoints of a log directory. The loader then compares the
  // files with them, and treats invalid or missing records below the recovery point as damage.
  bool has_checkpoints = false;
  int64_t now_ms = 0;  // The wall time.
};

enum class AppendOrigin : uint8_t {
  kClient,       // A Produce request, whose sequence numbers are checked.
  kCoordinator,  // This broker's group or transaction coordinator. This includes transaction markers.
  kRaftLeader,   // The leader of the metadata log, whose batches are not checked against producer state.
};

// The reason why the log rejected well-formed records. The client receives the Kafka error of the same name.
enum class AppendRejection : uint8_t {
  kNone,
  kOutOfOrderSequenceNumber,
  kInvalidProducerEpoch,
  kInvalidTxnState,
  kTransactionCoordinatorFenced,
  kRecordListTooLarge,  // The records are larger than segment.bytes.
};

struct AppendResult {
  AppendRejection rejection = AppendRejection::kNone;
  std::string rejection_reason;
  // True if the batch is a retry of one that is already in the log. Nothing was written, and the offsets are
  // those of the original append. After a restart or a leader change, the exact offsets may be unknown. In
  // that case `first_offset` is -1, and `last_offset` is an upper bound for the offsets of the batch.
  bool duplicate = false;
  Offset first_offset{-1};
  Offset last_offset{-1};
  // The assigned timestamp, or -1 if the topic uses CreateTime. For a duplicate with known offsets, it is the
  // maximum timestamp of the original batch.
  int64_t log_append_time_ms = -1;
  Offset log_start_offset{0};
  uint64_t bytes = 0;  // The number of bytes that were written.
  // The caller must flush before it responds, because flush.messages is reached or because too many files
  // are being kept open for the next flush.
  bool flush_due = false;
};

// An aborted transaction, as it appears in a Fetch response.
struct AbortedTransaction {
  ProducerId producer_id;
  Offset first_offset;

  friend bool operator==(const AbortedTransaction&, const AbortedTransaction&) = default;
};

struct ReadOptions {
  Offset offset{0};
  uint64_t max_bytes = 0;
  // The exclusive end of the read. It is the high watermark or the last stable offset for a consumer, and the
  // log end offset for a follower.
  Offset upper_bound{0};
  bool min_one_batch = true;          // If true, the first batch is returned even if it exceeds `max_bytes`.
  bool aborted_transactions = false;  // If true, ReadResult::aborted is filled for a read_committed fetch.
  bool may_block = true;  // If false, the read fails with kUnavailable instead of waiting for the disk.
};

struct ReadResult {
  // The stored batches, starting with the one that contains the requested offset. They come from a single
  // segment, and are empty at the upper bound. As in Kafka, the last batch may be cut off at `max_bytes`.
  // Large reads are shortened to a batch boundary from the index.
  env::FileSlice records;
  bool has_more = false;  // True if more records follow below the upper bound.
  // True if `records` contains only a part of the first batch. This requires `min_one_batch` to be false.
  bool first_batch_incomplete = false;
  Offset segment_base_offset{0};
  uint64_t position = 0;  // The byte position of `records` in the segment.
  std::vector<AbortedTransaction> aborted;
  // Set if the first batch starts after the requested offset or has an unexpected leader epoch. The former is
  // normal in a compacted log.
  std::optional<Damage> irregularity;
};

struct TimestampedOffset {
  int64_t timestamp_ms = -1;
  Offset offset{-1};
  LeaderEpoch leader_epoch = kNoLeaderEpoch;

  friend bool operator==(const TimestampedOffset&, const TimestampedOffset&) = default;
};

// The result of an OffsetsForLeaderEpoch lookup. It contains the largest epoch that is at most the requested
// one, and the exclusive end offset of that epoch.
struct EpochEnd {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset end_offset{-1};

  friend bool operator==(const EpochEnd&, const EpochEnd&) = default;
};

// Counts the changes to a file or directory, and how many of them are known to be durable.
struct ChangeCount {
  uint64_t made = 0;
  uint64_t synced = 0;

  bool pending() const { return made > synced; }
  void Add() { ++made; }
  void MarkSynced(uint64_t count) { synced = std::max(synced, count); }
};

// Lists the files and directories that must be synced before `offset` can become the recovery point.
//
// The caller runs Execute() on an I/O thread, with or without the lane. If that succeeds, it calls
// Log::MarkFlushed() in the lane. Until then, the data in the plan counts as unflushed and is included in the
// next plan as well.
struct FlushPlan {
  // Converts the result of a sync into its meaning for the log. A sync that was refused, for example because
  // the disk is full, becomes a device failure. See Execute() for the reason.
  static Status ClassifySyncResult(Status synced);

  Offset offset{0};
  uint64_t bytes = 0;
  std::vector<std::shared_ptr<env::File>> files;
  std::vector<std::string> directories;  // The directories whose entries have changed.
  env::FileSystem* file_system = nullptr;
  uint64_t truncations = 0;  // The log's truncation count when the plan was made.
  // The change counts that the plan covers for the log's directory, its parent directory and the leader epoch
  // checkpoint.
  uint64_t directory_changes = 0;
  uint64_t parent_changes = 0;
  uint64_t epoch_changes = 0;

  // Syncs the files and directories. Blocks. Returns kDataLoss if a file cannot be synced, even if the cause
  // is a full disk. The kernel may have dropped the pages that it could not write, and a later sync would
  // succeed without them. Only a recovery can then determine what the disk contains.
  Status Execute() const;
};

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
  bool has_files() const;
  // Creates the directory and the files of a new log. Does nothing if they have already been created. Returns
  // kDataLoss if a foreign directory of the same name exists. It must run on an I/O thread.
  Status CreateFiles();
  // Destroying a log without Close() has the same effect on its files as a crash of the process.
  ~Log();

  // Returns the problems that Open() noticed, or null if there were none.
  const LoadFindings* load_findings() const { return load_findings_.get(); }
  // Stores `damage` in the log's directory, where the next Open() finds it. Blocks.
  Status SaveDamage(std::span<const Damage> damage) {
    return WriteDamageCheckpoint(*file_system_, directory_, damage);
  }

  // Appends validated batches on the leader. It modifies `batches` in place to assign the offsets and the
  // leader epoch, and also the timestamp and the CRC if the topic uses LogAppendTime. A client appends
  // exactly one batch, and the other origins may append several. Rejections and duplicates are reported in
  // the result.
  StatusOr<AppendResult> Append(std::span<char> batches, AppendOrigin origin, LeaderEpoch leader_epoch,
                                int64_t now_ms);
  // Appends batches on a follower, exactly as the leader stored them. An incomplete last batch is ignored.
  // Returns kInvalidArgument if a batch overlaps earlier offsets, and kDataLoss if a batch is corrupt. In
  // both cases, nothing is written.
  StatusOr<AppendResult> AppendReplicated(std::span<const char> batches, int64_t now_ms);

  // Locates the batches to return for a fetch. Returns kOutOfRange if the offset is outside
  // [log_start_offset, log_end_offset].
  StatusOr<ReadResult> Read(const ReadOptions& options);

  // These searches serve ListOffsets, and return nothing if there is no such record. If `deferred` is given,
  // they leave expensive batches to the caller (see deferred_record_search.h).
  StatusOr<std::optional<TimestampedOffset>> OffsetForTimestamp(int64_t timestamp_ms, Offset upper_bound,
                                                                DeferredRecordSearch* deferred = nullptr);
  // Returns the first record with the greatest timestamp in [log_start_offset, upper_bound) (KIP-734).
  StatusOr<std::optional<TimestampedOffset>> MaxTimestamp(Offset upper_bound = Offset(INT64_MAX),
                                                          DeferredRecordSearch* deferred = nullptr);
  // These three methods query the leader epoch cache. See LeaderEpochCache.
  LeaderEpoch EpochForOffset(Offset offset) const;
  LeaderEpoch latest_epoch() const;
  EpochEnd EndOffsetForEpoch(LeaderEpoch epoch) const;
  // Records that `epoch` starts at `start_offset`. A new leader calls this with its log end offset. The entry
  // is not persisted until the epoch has records.
  Status AssignEpochStart(LeaderEpoch epoch, Offset start_offset);

  Offset log_start_offset() const { return log_start_offset_; }
  Offset log_end_offset() const { return log_end_offset_; }
  // Returns the offset below which all records are known to be on the disk.
  Offset recovery_point() const { return recovery_point_; }
  // Returns true if the log start offset is above the base offset of the first segment. It can then not be
  // derived from the files, and must be stored in the checkpoint.
  bool needs_log_start_checkpoint() const;
  uint64_t size_bytes() const;
  uint64_t unflushed_bytes() const { return recovery_point_ < log_end_offset_ ? unflushed_bytes_ : 0; }
  size_t segment_count() const;
  const TopicPartition& partition() const { return partition_; }
  const std::string& directory() const { return directory_; }
  const LogConfig& config() const { return *config_; }
  const std::shared_ptr<const LogConfig>& shared_config() const { return config_; }
  void set_config(std::shared_ptr<const LogConfig> config) { config_ = std::move(config); }

  // Returns the first offset of the oldest transaction that is open or whose marker is not yet committed, if
  // there is one. The last stable offset is the minimum of this offset and the high watermark.
  std::optional<Offset> first_unstable_offset() const;
  // Forgets the completed transactions whose markers are below `high_watermark`.
  void OnHighWatermark(Offset high_watermark);
  // Returns the number of producers for which the log keeps state.
  size_t producer_count() const;
  // Returns true if the log has state for the producer. The log accepts any sequence number from an unknown
  // producer, because that producer's state may have expired.
  bool KnowsProducer(ProducerId producer_id) const;
  bool HasOngoingTransaction(ProducerId producer_id, ProducerEpoch epoch) const;
  std::vector<ProducerDescription> DescribeProducers() const;
  // Forgets producers without an open transaction that have been idle for producer.id.expiration.ms.
  void ExpireProducers(int64_t now_ms);

  // Selects how a plan is carried out. With kFiles, the caller calls FlushPlan::Execute(). With kFileSystem,
  // the caller syncs the whole file system instead.
  enum class FlushBy : uint8_t { kFiles, kFileSystem };
  // Starts a flush up to the current log end. If nothing needs to be flushed, the plan contains no files.
  StatusOr<FlushPlan> PlanFlush(FlushBy by = FlushBy::kFiles);
  // Completes a flush after a successful sync. It advances the recovery point, unless the log was truncated
  // after the plan was made.
  void MarkFlushed(const FlushPlan& plan, int64_t now_ms);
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
  // epochs that start there and have no records are removed.
  //
  // The recovery point may decrease. The caller must write its checkpoint before appending again.
  Status TruncateTo(Offset offset);
  // Removes all records, and makes the log start and end at `offset`. If only the creation of the new files
  // fails, the log is nevertheless empty at `offset`, and the next write creates the files.
  Status TruncateFullyAndStartAt(Offset offset);
  // Raises the log start offset, for DeleteRecords or to follow the leader. The next ApplyRetention() deletes
  // the segments below it. Returns kOutOfRange if `offset` is beyond the log end. The caller is responsible
  // for checking it against the high watermark.
  Status AdvanceLogStartOffset(Offset offset);
  // Deletes old segments according to retention.ms, retention.bytes and the log start offset, and forgets
  // expired producers. It never deletes records at or above `high_watermark`. Returns the number of deleted
  // segments. Some segments may have been deleted even if it fails.
  StatusOr<int> ApplyRetention(int64_t now_ms, Offset high_watermark);
  // Rolls the active segment if segment.ms has elapsed or if `force` is true. An empty segment is never
  // rolled.
  Status MaybeRoll(int64_t now_ms, bool force = false);
  // Returns the files that were renamed to *.deleted since the last call. The caller should remove them after
  // file.delete.delay.ms.
  std::vector<std::string> TakeDeletedFiles();

  // Closes file descriptors that were not used since the last call. The next use opens them again. Files with
  // unsynced writes stay open.
  void CloseIdleFiles();
  // Writes the buffered index entries and a producer snapshot for a clean shutdown, and syncs the log. The
  // log must not be used afterwards.
  Status Close();
  // Does the same as Close(), but leaves the sync to the caller, so that one sync can cover many logs. The
  // caller carries out the plan and calls MarkFlushed(), as it does after PlanFlush().
  StatusOr<FlushPlan> PlanClose(FlushBy by);
  // Renames the log's directory to `directory`, for example when the partition is deleted. The rename is not
  // synced.
  Status RenameDirectory(const std::string& directory);
  // Does the same as RenameDirectory(), and syncs the rename so that it survives a power failure.
  Status RenameDurably(const std::string& directory);

 private:
  friend class LogLoader;
  friend class LogCleaner;
  friend class FutureLog;
  friend class SegmentRepair;
  friend struct SegmentView;
  Log();

  struct Batches;
  StatusOr<AppendResult> Write(const Batches& batches, int64_t now_ms);
  std::optional<AppendResult> CheckProducers(const Batches& batches, AppendOrigin origin) const;
  void ApplyBatches(const Batches& batches);
  void RecordEpoch(LeaderEpoch epoch, Offset start_offset);
  Status RollIfNeeded(const Batches& batches, int64_t now_ms);
  // Starts a new active segment. `dropping` is true if the caller deletes the old active segment next.
  Status Roll(Offset base_offset, int64_t now_ms, bool dropping = false);
  int64_t SegmentMs(Offset base_offset) const;
  StatusOr<uint64_t> UpperPosition(size_t segment, Offset upper_bound, bool may_block);
  StatusOr<std::optional<ReadResult>> ReadSegment(size_t segment, const ReadOptions& options,
                                                  Offset upper_bound);
  Status CollectAborted(size_t segment, Offset from, Offset upper_bound,
                        std::vector<AbortedTransaction>& into);
  StatusOr<std::optional<TimestampedOffset>> SearchTimestamp(Segment& segment, int64_t timestamp_ms,
                                                             Offset upper_bound,
                                                             DeferredRecordSearch* deferred);
  StatusOr<std::optional<TimestampedOffset>> MaxTimestampIn(Segment& segment, Offset upper_bound,
                                                            DeferredRecordSearch* deferred);
  void TakeUnsyncedFiles(FlushPlan& plan);
  Status RemoveSegment(size_t segment);
  Status AddFilesToSync(size_t segment, FlushPlan& plan);
  Status ReloadProducers(Offset end_offset, int64_t now_ms);
  Status CreateFilesNow();
  Status SaveEpochsIfDirty();
  void SaveEpochsSoon();

  TopicPartition partition_;
  std::string directory_;
  std::shared_ptr<const LogConfig> config_;
  env::FileSystem* file_system_ = nullptr;
  Offset log_start_offset_{0};
  Offset log_end_offset_{0};
  Offset recovery_point_{0};
  // An upper bound for the unflushed bytes. It is meaningless if the recovery point is at the log end.
  uint64_t unflushed_bytes_ = 0;
  int64_t last_flush_ms_ = 0;
  std::unique_ptr<SegmentList> segments_;
  std::unique_ptr<ProducerStates> producers_;
  std::unique_ptr<ProducerSnapshotFiles> snapshots_;
  std::unique_ptr<LeaderEpochCache> epochs_;
  std::vector<std::string> deleted_files_;
  // The number of truncations and repairs. A change invalidates the flushes and compactions planned earlier.
  uint64_t generation_ = 0;
  // True if the cache contains an epoch that has no records yet and is not in the checkpoint file.
  bool epochs_assigned_ = false;
  // True if the checkpoint file is out of date. It is written by the next flush at the latest.
  bool epochs_unsaved_ = false;
  ChangeCount epochs_file_;                     // The writes of the leader epoch checkpoint.
  std::shared_ptr<env::File> unsynced_epochs_;  // The descriptor of the last write, until a flush takes it.
  std::unique_ptr<LoadFindings> load_findings_;
  ChangeCount directory_entries_;  // The changes of the entries in the log's directory.
  ChangeCount parent_entries_;     // The changes of this log's entry in its parent directory.
  // The topic id for partition.metadata. It is set only while a log from Begin() has no directory yet.
  std::optional<TopicId> pending_topic_id_;
};

}  // namespace dohle::storage
