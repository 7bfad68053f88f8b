#include "broker/storage/log.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/storage/file_names.h"
#include "broker/storage/leader_epoch_cache.h"
#include "broker/storage/log_internal.h"
#include "broker/storage/log_loader.h"
#include "broker/storage/partition_directory.h"
#include "broker/storage/producer_snapshot_files.h"
#include "broker/storage/segment_list.h"
#include "broker/storage/transaction_index.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

// A flush writes a producer snapshot if this many bytes were appended since the last one. This limits how
// much a restart has to replay.
constexpr uint64_t kSnapshotBytes = 16 << 20;
// Every roll keeps four files open until the next flush. This many rolls force a flush.
constexpr size_t kMaxUnsyncedRolls = 16;
// When all logs together have this many unsynced rolls, a log flushes after a single roll.
constexpr size_t kMaxUnsyncedRollsOfProcess = 256;

bool HoldsTooManyFiles(const ProducerSnapshotFiles& snapshots) {
  const size_t rolls = snapshots.unsynced_count();
  return rolls >= kMaxUnsyncedRolls ||
         (rolls > 0 && ProducerSnapshotFiles::UnsyncedCountOfProcess() >= kMaxUnsyncedRollsOfProcess);
}

}  // namespace

Log::Log() = default;
Log::~Log() = default;

StatusOr<std::unique_ptr<Log>> Log::Open(const LogOpenOptions& options) {
  std::unique_ptr<Log> log(new Log());
  LogLoader loader(*log, options);
  DOHLE_RETURN_IF_ERROR(loader.Load());
  return log;
}

std::unique_ptr<Log> Log::Begin(const LogOpenOptions& options, const TopicId& topic_id) {
  std::unique_ptr<Log> log(new Log());
  log->partition_ = options.partition;
  log->directory_ = options.directory;
  log->config_ = options.config;
  log->file_system_ = options.file_system;
  log->last_flush_ms_ = options.now_ms;
  log->segments_ = std::make_unique<SegmentList>();
  log->producers_ = std::make_unique<ProducerStates>();
  log->snapshots_ = std::make_unique<ProducerSnapshotFiles>(std::vector<Offset>());
  log->epochs_ = std::make_unique<LeaderEpochCache>();
  log->producers_->set_end_offset(Offset(0));
  log->segments_->Add(Segment::Begin({options.file_system, &log->directory_, Offset(0), ""}, options.now_ms));
  log->pending_topic_id_ = topic_id;
  return log;
}

bool Log::has_files() const { return !pending_topic_id_ && segments_->active().has_files(); }

Status Log::CreateFiles() {
  if (has_files()) return OkStatus();
  if (!pending_topic_id_) {
    DOHLE_RETURN_IF_ERROR(segments_->active().CreateFiles());
    directory_entries_.Add();
    return OkStatus();
  }
  if (file_system_->Exists(directory_)) {
    // The directory was neither loaded at startup nor created by this log, so its content must not be
    // overwritten.
    return MakeStatus(StatusCode::kDataLoss,
                      "{} already exists, but it is not a log that this broker has loaded", directory_);
  }
  const Status created = CreateFilesNow();
  if (created.ok()) {
    pending_topic_id_.reset();
    directory_entries_.Add();
    parent_entries_.Add();
    return created;
  }
  // The partial directory is removed so that the creation can be retried, for example after the disk was
  // full.
  if (const Status removed = file_system_->RemoveRecursively(directory_); !removed.ok())
    log::Error("storage", "Cannot remove the partially created log in {}: {}", directory_, Message(removed));
  return created;
}

Status Log::CreateFilesNow() {
  DOHLE_RETURN_IF_ERROR(file_system_->CreateDirectories(directory_));
  if (!pending_topic_id_->is_zero()) {
    DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                           file_system_->Open(env::JoinPath(directory_, kPartitionMetadataFile),
                                              env::OpenMode::kCreateExclusive));
    DOHLE_RETURN_IF_ERROR(file->WriteAt(0, EncodePartitionMetadata(*pending_topic_id_)));
  }
  return segments_->active().CreateFiles();
}

StatusOr<Log::Batches> Log::Batches::Parse(std::string_view bytes) {
  Batches batches;
  size_t at = 0;
  while (bytes.size() - at >= kBatchHeaderBytes) {
    const BatchHeader header = DecodeBatchHeader(bytes.data() + at);
    if (!header.plausible())
      return MakeStatus(StatusCode::kDataLoss, "there is no v2 record batch at byte {}", at);
    const auto size = static_cast<uint64_t>(header.size());
    if (size > bytes.size() - at) break;
    batches.headers.push_back(header);
    at += static_cast<size_t>(size);
  }
  batches.bytes = bytes.substr(0, at);
  return batches;
}

std::optional<AppendResult> Log::CheckProducers(const Batches& batches, AppendOrigin origin) const {
  size_t position = 0;
  for (const BatchHeader& header : batches.headers) {
    if (header.has_producer()) {
      ProducerStates::CheckResult verdict =
          producers_->Check(header, batches.MarkerAt(header, position), origin);
      AppendResult result;
      result.log_start_offset = log_start_offset_;
      if (verdict.duplicate) {
        result.duplicate = true;
        result.first_offset = verdict.duplicate->first_offset();
        result.last_offset = verdict.duplicate->last_offset;
        // The original append may not have been flushed yet, or its flush may have failed.
        result.flush_due = result.last_offset >= recovery_point_ &&
                           log_end_offset_ - recovery_point_ >= config_->flush_messages;
        // Kafka returns this timestamp for a duplicate, regardless of the topic's timestamp type.
        result.log_append_time_ms = verdict.duplicate->timestamp_ms;
        return result;
      }
      if (verdict.appended_before) {
        result.duplicate = true;
        result.last_offset = *verdict.appended_before - 1;
        result.flush_due = result.last_offset >= recovery_point_ &&
                           log_end_offset_ - recovery_point_ >= config_->flush_messages;
        return result;
      }
      if (verdict.rejection != AppendRejection::kNone) {
        result.rejection = verdict.rejection;
        result.rejection_reason = std::move(verdict.reason);
        return result;
      }
    }
    position += static_cast<size_t>(header.size());
  }
  return std::nullopt;
}

StatusOr<AppendResult> Log::Append(std::span<char> bytes, AppendOrigin origin, LeaderEpoch leader_epoch,
                                   int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(Batches batches, Batches::Parse({bytes.data(), bytes.size()}));
  if (batches.headers.empty() || batches.bytes.size() != bytes.size())
    return MakeStatus(StatusCode::kInvalidArgument, "the records for {} end with an incomplete batch",
                      ToString(partition_));
  if (bytes.size() > static_cast<size_t>(config_->segment_bytes)) {
    AppendResult result;
    result.rejection = AppendRejection::kRecordListTooLarge;
    result.rejection_reason = fmt::format("{} bytes of records exceed segment.bytes = {} of {}", bytes.size(),
                                          config_->segment_bytes, ToString(partition_));
    return result;
  }
  if (std::optional<AppendResult> done = CheckProducers(batches, origin)) return *std::move(done);

  const bool log_append_time =
      config_->timestamp_type == TimestampType::kLogAppendTime && origin != AppendOrigin::kRaftLeader;
  Offset next = log_end_offset_;
  char* at = bytes.data();
  for (BatchHeader& header : batches.headers) {
    const auto size = static_cast<size_t>(header.size());
    kafka::SetBaseOffset(at, next);
    kafka::SetPartitionLeaderEpoch(at, leader_epoch);
    if (log_append_time && !header.control()) kafka::SetLogAppendTime(at, now_ms);
    header = DecodeBatchHeader(at);
    next = header.next_offset();
    at += size;
  }
  DOHLE_ASSIGN_OR_RETURN(AppendResult result, Write(batches, now_ms));
  if (log_append_time) result.log_append_time_ms = now_ms;
  return result;
}

StatusOr<AppendResult> Log::AppendReplicated(std::span<const char> bytes, int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(Batches batches, Batches::Parse({bytes.data(), bytes.size()}));
  AppendResult result;
  result.log_start_offset = log_start_offset_;
  if (batches.headers.empty()) return result;
  Offset next = log_end_offset_;
  size_t position = 0;
  for (const BatchHeader& header : batches.headers) {
    if (header.base_offset < next)
      return MakeStatus(StatusCode::kInvalidArgument,
                        "the batch at offset {} of {} is out of order: the next offset is {}",
                        header.base_offset.value(), ToString(partition_), next.value());
    const auto size = static_cast<size_t>(header.size());
    if (!BatchCrcMatches(batches.bytes.substr(position, size)))
      return MakeStatus(StatusCode::kDataLoss,
                        "the batch at offset {} of {} is corrupt: its CRC does not match",
                        header.base_offset.value(), ToString(partition_));
    next = header.next_offset();
    position += size;
  }
  return Write(batches, now_ms);
}

StatusOr<AppendResult> Log::Write(const Batches& batches, int64_t now_ms) {
  DOHLE_RETURN_IF_ERROR(CreateFiles());
  DOHLE_RETURN_IF_ERROR(RollIfNeeded(batches, now_ms));
  Segment& active = segments_->active();
  DOHLE_RETURN_IF_ERROR(active.Append(batches.bytes, batches.headers, config_->index_interval_bytes));
  unflushed_bytes_ = unflushed_bytes() + batches.bytes.size();
  log_end_offset_ = batches.headers.back().next_offset();
  snapshots_->AddBytes(batches.bytes.size());
  segments_->recent().Add(log_end_offset_, active.base_offset(), active.size());
  ApplyBatches(batches);

  AppendResult result;
  result.first_offset = batches.headers.front().base_offset;
  result.last_offset = log_end_offset_ - 1;
  result.log_start_offset = log_start_offset_;
  result.bytes = batches.bytes.size();
  result.flush_due =
      log_end_offset_ - recovery_point_ >= config_->flush_messages || HoldsTooManyFiles(*snapshots_);
  return result;
}

// Updates the leader epochs and the producer state. The records are already written, so a failure here must
// not fail the append.
void Log::ApplyBatches(const Batches& batches) {
  size_t position = 0;
  for (const BatchHeader& header : batches.headers) {
    RecordEpoch(header.leader_epoch, header.base_offset);
    const auto completed = producers_->Apply(header, batches.MarkerAt(header, position));
    if (completed && completed->aborted) {
      directory_entries_.Add();
      const Status written =
          segments_->active().AddAbortedTransaction({completed->producer_id, completed->first_offset,
                                                     completed->last_offset, completed->last_stable_offset});
      if (!written.ok())
        log::Error("storage", "Cannot add an aborted transaction to the transaction index: {}",
                   Message(written));
    }
    position += static_cast<size_t>(header.size());
  }
}

void Log::RecordEpoch(LeaderEpoch epoch, Offset start_offset) {
  if (epoch > epochs_->latest() && epochs_->Assign(epoch, start_offset)) epochs_assigned_ = true;
  // The next flush saves the epoch. After an earlier crash, recovery finds it in the batches.
  if (std::exchange(epochs_assigned_, false)) epochs_unsaved_ = true;
}

Status Log::AssignEpochStart(LeaderEpoch epoch, Offset start_offset) {
  // An epoch without records does not have to survive a restart. Saving it would cost one sync for every
  // partition that a restarted broker leads again.
  if (epochs_->Assign(epoch, start_offset)) epochs_assigned_ = true;
  return OkStatus();
}

Status Log::SaveEpochsIfDirty() {
  if (!epochs_unsaved_) return OkStatus();
  if (pending_topic_id_) {
    // The log has no directory yet, so it has neither records nor a checkpoint that could be out of date.
    epochs_unsaved_ = false;
    return OkStatus();
  }
  DOHLE_ASSIGN_OR_RETURN(unsynced_epochs_, epochs_->Save(*file_system_, directory_));
  epochs_unsaved_ = false;
  epochs_file_.Add();
  return OkStatus();
}

void Log::SaveEpochsSoon() {
  epochs_unsaved_ = true;
  if (const Status saved = SaveEpochsIfDirty(); !saved.ok())
    log::Warning("storage", "Writing the leader epoch checkpoint of {} failed and will be retried: {}",
                 ToString(partition_), Message(saved));
}

// Returns segment.ms minus the jitter. The jitter differs between segments, but is constant for each segment.
int64_t Log::SegmentMs(Offset base_offset) const {
  // The active segment is never compacted, so it must be rolled within max.compaction.lag.ms (KIP-354).
  const bool compacts_in_time = config_->cleanup_compact && config_->max_compaction_lag_ms > 0;
  const int64_t segment_ms =
      compacts_in_time ? std::min(config_->segment_ms, config_->max_compaction_lag_ms) : config_->segment_ms;
  const int64_t bound = std::min(config_->segment_jitter_ms, segment_ms);
  if (bound <= 0) return segment_ms;
  const uint64_t mixed =
      (std::hash<std::string>()(partition_.topic) + static_cast<uint64_t>(base_offset.value()) +
       static_cast<uint64_t>(partition_.partition.value()) * 31) *
      0x9e3779b97f4a7c15u;
  return segment_ms - static_cast<int64_t>((mixed >> 16) % static_cast<uint64_t>(bound));
}

Status Log::RollIfNeeded(const Batches& batches, int64_t now_ms) {
  Segment& active = segments_->active();
  int64_t max_timestamp = -1;
  for (const BatchHeader& header : batches.headers)
    max_timestamp = std::max(max_timestamp, header.max_timestamp);
  const Segment::RollLimits limits{SegmentMs(active.base_offset()),
                                   static_cast<uint64_t>(config_->segment_bytes),
                                   static_cast<uint64_t>(config_->segment_index_bytes)};
  DOHLE_ASSIGN_OR_RETURN(const bool roll,
                         active.ShouldRoll(limits, batches.bytes.size(), batches.headers.back().last_offset(),
                                           max_timestamp, now_ms));
  if (!roll) return OkStatus();
  // The new segment starts at the log end even if the batches of a compacted leader skip offsets, because
  // recovery treats a gap between segments as data loss. The exception is a gap that is too large for the
  // 32-bit relative offsets of one segment.
  const Offset last = batches.headers.back().last_offset();
  const bool far = last - log_end_offset_ > INT32_MAX;
  return Roll(far ? batches.headers.front().base_offset : log_end_offset_, now_ms);
}

Status Log::MaybeRoll(int64_t now_ms, bool force) {
  Segment& active = segments_->active();
  if (active.size() == 0) return OkStatus();
  if (!force) {
    const Segment::RollLimits limits{SegmentMs(active.base_offset()), UINT64_MAX, UINT64_MAX};
    DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, active.MaxTimestamp());
    DOHLE_ASSIGN_OR_RETURN(const bool roll,
                           active.ShouldRoll(limits, 0, log_end_offset_, max.timestamp_ms, now_ms));
    if (!roll) return OkStatus();
  }
  return Roll(log_end_offset_, now_ms);
}

Status Log::Roll(Offset base_offset, int64_t now_ms, bool dropping) {
  Segment& active = segments_->active();
  if (active.size() == 0 && active.base_offset() == base_offset) return OkStatus();
  Status ended = active.Seal();
  if (ended.ok()) {
    producers_->set_end_offset(base_offset);
    ended = snapshots_->Take(*file_system_, directory_, *producers_);
  }
  // A segment that is about to be deleted needs neither complete indexes nor a snapshot. Retention must be
  // able to delete it even if the disk is full.
  if (!ended.ok() && !(dropping && absl::IsResourceExhausted(ended))) return ended;
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<Segment> segment,
                         Segment::Create({file_system_, &directory_, base_offset, ""}, now_ms));
  active.CloseFiles();
  segments_->Add(std::move(segment));
  directory_entries_.Add();
  return OkStatus();
}

uint64_t Log::size_bytes() const { return segments_->bytes(); }
size_t Log::segment_count() const { return segments_->size(); }
bool Log::needs_log_start_checkpoint() const { return log_start_offset_ > segments_->at(0).base_offset(); }

LeaderEpoch Log::EpochForOffset(Offset offset) const { return epochs_->EpochFor(offset); }
LeaderEpoch Log::latest_epoch() const { return epochs_->latest(); }
EpochEnd Log::EndOffsetForEpoch(LeaderEpoch epoch) const {
  const auto [found, end] = epochs_->EndOffsetFor(epoch, log_end_offset_);
  return {found, end};
}

std::optional<Offset> Log::first_unstable_offset() const {
  const std::optional<Offset> first = producers_->first_unstable_offset();
  if (!first) return std::nullopt;
  return std::max(*first, log_start_offset_);
}
void Log::OnHighWatermark(Offset high_watermark) { producers_->OnHighWatermark(high_watermark); }
bool Log::HasOngoingTransaction(ProducerId producer_id, ProducerEpoch epoch) const {
  return producers_->HasOngoingTransaction(producer_id, epoch);
}
bool Log::KnowsProducer(ProducerId producer_id) const {
  return producers_->producers().contains(producer_id);
}
size_t Log::producer_count() const { return producers_->producers().size(); }
std::vector<ProducerDescription> Log::DescribeProducers() const { return producers_->Describe(); }
void Log::ExpireProducers(int64_t now_ms) {
  producers_->RemoveExpired(now_ms, config_->producer_id_expiration_ms);
}

Status FlushPlan::ClassifySyncResult(Status synced) {
  const bool refused = absl::IsResourceExhausted(synced) || absl::IsPermissionDenied(synced);
  if (!refused) return synced;
  return env::MarkDeviceFailure(MakeStatus(StatusCode::kDataLoss, "{}", Message(synced)));
}

Status FlushPlan::Execute() const {
  for (const std::shared_ptr<env::File>& file : files)
    DOHLE_RETURN_IF_ERROR(ClassifySyncResult(file->Sync()));
  for (const std::string& directory : directories)
    DOHLE_RETURN_IF_ERROR(file_system->SyncDirectory(directory));
  return OkStatus();
}

Status Log::AddFilesToSync(size_t index, FlushPlan& plan) {
  Segment& segment = segments_->at(index);
  if (!segment.has_files()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.file());
  plan.files.push_back(std::move(file));
  if (segment.maybe_has_transaction_index()) {
    auto aborted =
        file_system_->Open(segment.place().Path(kTransactionIndexSuffix), env::OpenMode::kReadWrite);
    if (aborted.ok()) plan.files.push_back(*std::move(aborted));
    if (!aborted.ok() && aborted.status().code() != StatusCode::kNotFound) return aborted.status();
  }
  // The indexes of the active segment are synced only if they were written. See TakeUnsyncedFiles().
  if (index + 1 == segments_->size()) return OkStatus();
  for (IndexFile* entries : {&segment.offset_index().file(), &segment.time_index().file()}) {
    DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> opened, entries->Open(segment.place()));
    plan.files.push_back(std::move(opened));
  }
  segment.CloseFiles();
  return OkStatus();
}

// This is the last step of planning, so that a failed plan does not close descriptors without syncing them.
void Log::TakeUnsyncedFiles(FlushPlan& plan) {
  for (size_t i = segments_->FirstToFlush(recovery_point_); i < segments_->size(); ++i) {
    segments_->at(i).TakeUnsyncedFiles(plan.files);
    if (i + 1 < segments_->size()) segments_->at(i).CloseFiles();
  }
  for (std::shared_ptr<env::File>& file : snapshots_->TakeUnsynced()) plan.files.push_back(std::move(file));
  if (unsynced_epochs_ != nullptr) plan.files.push_back(std::exchange(unsynced_epochs_, nullptr));
}

bool Log::has_unsynced_files() const {
  for (size_t i = segments_->FirstToFlush(recovery_point_); i < segments_->size(); ++i) {
    if (segments_->at(i).has_unsynced_files()) return true;
  }
  return unsynced_epochs_ != nullptr || snapshots_->unsynced_count() > 0;
}

StatusOr<FlushPlan> Log::PlanFlush(FlushBy by) {
  FlushPlan plan;
  plan.offset = log_end_offset_;
  plan.bytes = unflushed_bytes();
  plan.file_system = file_system_;
  plan.truncations = generation_;
  if (!needs_flush()) return plan;
  DOHLE_RETURN_IF_ERROR(SaveEpochsIfDirty());
  for (size_t i = segments_->FirstToFlush(recovery_point_); i < segments_->size(); ++i) {
    if (i + 1 < segments_->size()) {
      DOHLE_RETURN_IF_ERROR(segments_->at(i).WriteIndexes());
    } else if (config_->flush_messages == INT64_MAX) {
      // With flush.messages, producers would wait for two more syncs. The entries are then written later, as
      // they are on a full disk.
      (void)segments_->at(i).WriteIndexes();
    }
    if (by == FlushBy::kFiles) DOHLE_RETURN_IF_ERROR(AddFilesToSync(i, plan));
  }
  // A failed snapshot is ignored, because it only makes the next restart replay more batches.
  if (snapshots_->bytes_since() >= kSnapshotBytes &&
      snapshots_->Take(*file_system_, directory_, *producers_).ok())
    directory_entries_.Add();
  if (epochs_file_.pending() && unsynced_epochs_ == nullptr) {
    DOHLE_ASSIGN_OR_RETURN(
        std::unique_ptr<env::File> file,
        file_system_->Open(env::JoinPath(directory_, kLeaderEpochFile), env::OpenMode::kReadWrite));
    plan.files.push_back(std::move(file));
  }
  if (epochs_file_.pending()) directory_entries_.Add();
  if (directory_entries_.pending()) plan.directories.push_back(directory_);
  if (parent_entries_.pending()) plan.directories.push_back(env::ParentPath(directory_));
  plan.epoch_changes = epochs_file_.made;
  plan.directory_changes = directory_entries_.made;
  plan.parent_changes = parent_entries_.made;
  TakeUnsyncedFiles(plan);
  // A sync of the file system reports the write-back errors of closed files as well.
  if (by == FlushBy::kFileSystem) plan.files.clear();
  return plan;
}

void Log::MarkFlushed(const FlushPlan& plan, int64_t now_ms) {
  last_flush_ms_ = now_ms;
  epochs_file_.MarkSynced(plan.epoch_changes);
  directory_entries_.MarkSynced(plan.directory_changes);
  parent_entries_.MarkSynced(plan.parent_changes);
  // After a truncation, the plan's offsets may belong to new records that the sync did not cover.
  if (plan.offset <= recovery_point_ || plan.truncations != generation_) return;
  recovery_point_ = std::min(plan.offset, log_end_offset_);
  unflushed_bytes_ -= std::min(unflushed_bytes_, plan.bytes);
  if (const Status removed = snapshots_->RemoveStrays(*file_system_, directory_, *segments_); !removed.ok())
    log::Warning("storage", "Cannot remove old producer snapshots: {}", Message(removed));
}

bool Log::needs_flush() const {
  return recovery_point_ < log_end_offset_ || directory_entries_.pending() || epochs_unsaved_ ||
         epochs_file_.pending() || has_unsynced_files();
}

void Log::CloseIdleFiles() {
  for (size_t i = 0; i < segments_->size(); ++i) {
    Segment& segment = segments_->at(i);
    if (!segment.TakeUsedFlag()) segment.CloseFiles();
  }
}

Status Log::Close() {
  DOHLE_ASSIGN_OR_RETURN(const FlushPlan plan, PlanClose(FlushBy::kFiles));
  DOHLE_RETURN_IF_ERROR(plan.Execute());
  MarkFlushed(plan, last_flush_ms_);
  return OkStatus();
}

StatusOr<FlushPlan> Log::PlanClose(FlushBy by) {
  if (const Status created = CreateFiles(); !created.ok()) {
    if (env::IsDeviceFailure(created)) return created;
    // The log has no records, so nothing is lost. The next start creates it again.
    log::Warning("storage", "Cannot create the log files of {} yet: {}", ToString(partition_),
                 Message(created));
    return FlushPlan();
  }
  DOHLE_RETURN_IF_ERROR(segments_->active().Seal());
  DOHLE_RETURN_IF_ERROR(SaveEpochsIfDirty());
  producers_->set_end_offset(log_end_offset_);
  DOHLE_RETURN_IF_ERROR(snapshots_->Take(*file_system_, directory_, *producers_));
  DOHLE_ASSIGN_OR_RETURN(FlushPlan plan, PlanFlush(by));
  // The plan holds its own references to the files that still have to be synced.
  for (size_t i = 0; i < segments_->size(); ++i) segments_->at(i).CloseFiles();
  return plan;
}

Status Log::RenameDirectory(const std::string& directory) {
  for (size_t i = 0; i < segments_->size(); ++i) segments_->at(i).CloseFiles();
  if (!pending_topic_id_) DOHLE_RETURN_IF_ERROR(file_system_->Rename(directory_, directory));
  directory_ = directory;
  return OkStatus();
}

Status Log::RenameDurably(const std::string& directory) {
  DOHLE_RETURN_IF_ERROR(RenameDirectory(directory));
  return file_system_->SyncDirectory(env::ParentPath(directory));
}

std::vector<std::string> Log::TakeDeletedFiles() { return std::exchange(deleted_files_, {}); }

}  // namespace dohle::storage
