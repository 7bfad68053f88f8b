#include "broker/storage/log.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/storage/producers/producer_replay.h"
#include "broker/storage/producers/producer_snapshot_format.h"
#include "broker/storage/remote_boundary.h"
#include "broker/storage/retention.h"
#include "broker/storage/segment/leader_epoch_scan.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"

namespace dohle::storage {
namespace {

Status AppendWouldBlock() { return UnavailableError("the append must run on an I/O thread"); }

// Returns true if one of the batches is an abort marker, which is also written to the transaction index.
bool HasAbortMarker(const ParsedBatches& batches) {
  std::string_view rest = batches.bytes;
  for (const BatchHeader& header : batches.headers) {
    if (const auto marker = MarkerOf(header, rest); marker && marker->abort) return true;
    rest.remove_prefix(static_cast<size_t>(header.size()));
  }
  return false;
}

}  // namespace

Log::Log(LogState state, const LogOpenOptions& options)
    : directory_(std::move(state.directory)),
      segments_(std::move(state.segments)),
      epochs_(std::move(state.epochs)),
      snapshots_(std::move(state.snapshots)),
      producers_(std::move(state.producers)),
      offsets_(state.offsets),
      compaction_(state.compaction),
      config_(options.config),
      last_flush_ms_(options.now_ms) {
  DOHLE_CHECK(segments_.at(0).base_offset() <= local_start_offset());
  DOHLE_CHECK(segments_.active().base_offset() <= log_end_offset());
  DOHLE_CHECK(producers_.end_offset() == log_end_offset());
  DOHLE_CHECK(epochs().entries().empty() || epochs().entries().back().start_offset <= log_end_offset());
  if (has_remote_prefix()) tier().remote_timestamp_ms = state.remote_timestamp_ms;
  if (state.findings != LoadFindings()) findings_.Mutable() = std::move(state.findings);
}

Log::~Log() = default;

StatusOr<std::unique_ptr<Log>> Log::Open(const LogOpenOptions& options) {
  DOHLE_ASSIGN_OR_RETURN(LogState state, LoadLog(options));
  const bool prefix_outdated = state.remote_prefix_outdated;
  const bool compaction_estimated = state.compaction_estimated;
  std::unique_ptr<Log> log(new Log(std::move(state), options));
  log->RestoreKeysAndHistory(options);
  // A full disk must not keep the log offline. The manifest describes the remote records too.
  Status updated = prefix_outdated ? log->boundary().UpdateStoredPrefix() : OkStatus();
  if (env::IsDeviceFailure(updated)) return updated;
  // Otherwise, the estimate would rise with every start.
  if (compaction_estimated) updated = log->StoreCompaction(log->compaction_);
  if (env::IsDeviceFailure(updated)) return updated;
  return log;
}

void Log::RestoreKeysAndHistory(const LogOpenOptions& options) {
  const PartitionCheckpoint* manifest = options.manifest;
  Offset known_to(0);
  history_.arrivals = kafka::ArrivalTimes(log_start_offset().value());
  // Records that were replaced after the manifest was written, perhaps by Apache Kafka, have other leader epochs.
  if (manifest != nullptr && !manifest->inventory.segments.empty() &&
      manifest->recovery_point <= log_end_offset() &&
      epochs().CrcBelow(manifest->recovery_point) == manifest->inventory.epochs_crc) {
    known_to = manifest->recovery_point;
    keys_ = manifest->inventory.keys;
    history_ = kafka::PartitionHistory::Parse(manifest->inventory.history).value_or(history_);
  }
  keys_.Truncate(log_end_offset());
  keys_.Add(known_to, log_end_offset(), std::nullopt);
  history_.arrivals.Trim(log_start_offset().value(), log_end_offset().value());
  // The remaining records arrived no later than the last write to their file.
  for (size_t i = 0; i < segments_.size(); ++i) {
    const int64_t end = segments_.EndOf(i, log_end_offset()).value();
    if (end <= history_.arrivals.end()) continue;
    const StatusOr<int64_t> modified_ms =
        file_system().ModifiedTimeMs(segments_.at(i).place().Path(kLogSuffix));
    history_.arrivals.Add(end, std::nullopt, std::min(modified_ms.value_or(options.now_ms), options.now_ms));
  }
}

std::unique_ptr<Log> Log::Begin(const LogOpenOptions& options, const TopicId& topic_id) {
  LogState state{std::make_unique<PartitionDirectory>(*options.file_system, options.partition,
                                                      options.directory, topic_id)};
  state.directory->EnableFirstSegmentMarker({});
  state.segments.Begin(Offset(0), options.now_ms);
  return std::unique_ptr<Log>(new Log(std::move(state), options));
}

Status Log::CreateFiles() {
  if (has_files()) return OkStatus();
  if (!directory_->exists()) return directory_->Create([this] { return segments_.active().CreateFiles(); });
  DOHLE_RETURN_IF_ERROR(segments_.active().CreateFiles());
  directory_->MarkChanged();
  return OkStatus();
}

LogInventory Log::Inventory() const {
  LogInventory inventory{.epochs_crc = epochs().CrcBelow(recovery_point()),
                         .latest_snapshot = snapshots_.digest(),
                         .keys = keys_,
                         .history = history_.Encode()};
  inventory.segments.reserve(segments_.size());
  for (size_t i = 0; i < segments_.size(); ++i) inventory.segments.push_back(segments_.at(i).Inventory());
  // The next start must read these segments again, so that it also finds the undecided transactions.
  for (const UndecidedRange& range : segments_.undecided())
    inventory.segments[segments_.IndexOf(range.damage_offset)].transaction_index.reset();
  return inventory;
}

bool Log::FollowsRestore(LeaderEpoch epoch) const {
  LeaderEpoch previous = producers_.last_leader_epoch();
  if (previous == kNoLeaderEpoch) previous = EpochForOffset(log_end_offset() - 1);
  return IsRestoreBoundary(previous == kNoLeaderEpoch ? latest_epoch() : previous, epoch);
}

Status Log::ForgetRestoredProducers() {
  producers_.EvictIdleProducers(0);
  // A replay from an earlier snapshot sees the batches on both sides of the boundary, but one from here does not.
  if (snapshots_.latest() != log_end_offset()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const std::string snapshot, EncodeProducerSnapshot(producers_));
  DOHLE_RETURN_IF_ERROR(snapshots_.Store(log_end_offset(), snapshot));
  return has_remote_prefix() && local_start_offset() == log_end_offset() ? boundary().UpdateStoredPrefix()
                                                                         : OkStatus();
}

Status Log::PrepareAppend(LeaderEpoch epoch, bool may_block) {
  if (truncation_unfinished_) DOHLE_RETURN_IF_ERROR(may_block ? FinishTruncation() : AppendWouldBlock());
  if (!FollowsRestore(epoch)) return OkStatus();
  return may_block ? ForgetRestoredProducers() : AppendWouldBlock();
}

std::optional<AppendResult> Log::CheckProducers(const ParsedBatches& batches, AppendOrigin origin) const {
  std::string_view rest = batches.bytes;
  for (const BatchHeader& header : batches.headers) {
    if (std::optional<AppendResult> result = producers_.Check(header, MarkerOf(header, rest), origin)) {
      DOHLE_CHECK(result->duplicate == (result->rejection == kafka::ErrorCode::kNone));
      result->log_start_offset = log_start_offset();
      // The original append may not have been flushed yet, or its flush may have failed.
      result->flush_due =
          result->duplicate && result->last_offset >= recovery_point() && reached_flush_messages();
      return result;
    }
    rest.remove_prefix(static_cast<size_t>(header.size()));
  }
  return std::nullopt;
}

StatusOr<AppendResult> Log::Append(std::span<char> bytes, AppendOrigin origin, LeaderEpoch leader_epoch,
                                   int64_t now_ms, std::optional<bool> has_keys, bool only_duplicates,
                                   bool may_block) {
  DOHLE_ASSIGN_OR_RETURN(ParsedBatches batches, ParsedBatches::Parse({bytes.data(), bytes.size()}));
  if (batches.headers.empty() || batches.bytes.size() != bytes.size())
    return InvalidArgumentError("the records for {} end with an incomplete batch", ToString(partition()));
  if (bytes.size() > static_cast<size_t>(config_->segment_bytes)) {
    AppendResult result;
    result.rejection = kafka::ErrorCode::kRecordListTooLarge;
    result.rejection_reason = fmt::format("{} bytes of records exceed segment.bytes = {} of {}", bytes.size(),
                                          config_->segment_bytes, ToString(partition()));
    return result;
  }
  DOHLE_RETURN_IF_ERROR(PrepareAppend(leader_epoch, may_block));
  if (std::optional<AppendResult> done = CheckProducers(batches, origin)) {
    if (!done->duplicate || done->first_offset != kNoOffset) return *std::move(done);
    // librdkafka adds the index of each record to the base offset -1, and would report wrong offsets.
    if (!may_block) return AppendWouldBlock();
    done->first_offset =
        FindOriginalBatch(segments_, batches.headers.front(), done->last_offset).value_or(kNoOffset);
    return *std::move(done);
  }
  if (only_duplicates) return AppendResult{.rejection = kafka::ErrorCode::kInvalidRecord};

  std::optional<int64_t> append_time_ms;
  if (config_->timestamp_type == TimestampType::kLogAppendTime && origin != AppendOrigin::kRaftLeader)
    append_time_ms = now_ms;
  DOHLE_RETURN_IF_ERROR(batches.AssignOffsets(bytes, log_end_offset(), leader_epoch, append_time_ms));
  DOHLE_ASSIGN_OR_RETURN(AppendResult result, Write(batches, now_ms, has_keys, may_block));
  result.log_append_time_ms = append_time_ms.value_or(-1);
  return result;
}

StatusOr<AppendResult> Log::AppendReplicated(std::span<const char> bytes, int64_t now_ms, bool may_block) {
  DOHLE_ASSIGN_OR_RETURN(const ParsedBatches batches, ParsedBatches::Parse({bytes.data(), bytes.size()}));
  if (batches.headers.empty()) return AppendResult{{.log_start_offset = log_start_offset()}};
  DOHLE_RETURN_IF_ERROR(batches.CheckReplicated(log_end_offset(), partition()));
  DOHLE_RETURN_IF_ERROR(PrepareAppend(batches.headers.front().leader_epoch, may_block));
  StatusOr<AppendResult> result = Write(batches, now_ms, std::nullopt, may_block);
  // The transaction log has so many durable batches that their flushes would delay the other partitions of the same fetcher.
  if (result.ok() && result->flush_due && partition().topic == kafka::kTransactionStateTopic)
    result->flush_due = reached_flush_messages() || snapshots_.holds_too_many_files();
  return result;
}

StatusOr<AppendResult> Log::Write(const ParsedBatches& batches, int64_t now_ms, std::optional<bool> has_keys,
                                  bool may_block) {
  DOHLE_CHECK(!truncation_unfinished_ && batches.headers.front().base_offset >= log_end_offset());
  if (!may_block && (segments_.active().AppendMayBlock(batches.headers.size()) || HasAbortMarker(batches)))
    return AppendWouldBlock();
  DOHLE_RETURN_IF_ERROR(CreateFiles());
  DOHLE_RETURN_IF_ERROR(RollIfNeeded(batches, now_ms, may_block));
  Segment& active = segments_.active();
  DOHLE_RETURN_IF_ERROR(active.Append(batches, config_->index_interval_bytes));
  offsets_.OnAppend(batches.headers.back().next_offset(), batches.bytes.size());
  keys_.Add(batches.headers.front().base_offset, log_end_offset(), has_keys);
  // While a mirror catches up, it only knows that the records arrived at its source before now.
  constexpr int64_t kMaxMirrorDelayMs = 10'000;
  const bool late = config_->mirrored() && batches.headers.back().max_timestamp < now_ms - kMaxMirrorDelayMs;
  history_.arrivals.Add(log_end_offset().value(), late ? std::nullopt : std::optional(now_ms), now_ms);
  snapshots_.AddBytes(batches.bytes.size());
  segments_.recent().Add(log_end_offset(), active.base_offset(), active.size());
  const bool must_flush = ApplyBatches(batches);
  DOHLE_CHECK(active.base_offset() < log_end_offset() && producers_.end_offset() == log_end_offset());

  AppendResult result;
  result.first_offset = batches.headers.front().base_offset;
  result.last_offset = log_end_offset() - 1;
  result.log_start_offset = log_start_offset();
  result.bytes = batches.bytes.size();
  result.flush_due = must_flush || reached_flush_messages() || snapshots_.holds_too_many_files();
  return result;
}

// Updates the leader epochs and the producer state. The records are already written, so a failure here must
// not fail the append.
bool Log::ApplyBatches(const ParsedBatches& batches) {
  bool must_flush = false;
  std::string_view rest = batches.bytes;
  for (const BatchHeader& header : batches.headers) {
    epochs_.OnBatch(header);
    must_flush = must_flush || header.must_be_durable(partition().topic);
    if (const auto aborted = producers_.Apply(header, MarkerOf(header, rest))) {
      // If all replicas lost an abort marker, the producer's next commit would also commit the aborted records.
      must_flush = true;
      directory_->MarkChanged();
      if (const Status written = segments_.active().AddAbortedTransaction(*aborted); !written.ok())
        log::LimitedWarning("storage",
                            "Cannot write the transaction index of {}. The next flush tries again: {}",
                            ToString(partition()), Message(written));
    }
    rest.remove_prefix(static_cast<size_t>(header.size()));
  }
  DOHLE_CHECK(rest.empty());
  return must_flush;
}

Status Log::RollIfNeeded(const ParsedBatches& batches, int64_t now_ms, bool may_block) {
  Segment& active = segments_.active();
  int64_t max_timestamp = -1;
  for (const BatchHeader& header : batches.headers)
    max_timestamp = std::max(max_timestamp, header.max_timestamp);
  const int32_t max_bytes =
      std::min(config_->segment_bytes, config_->uploads() ? config_->tiered_segment_bytes : INT32_MAX);
  const Segment::RollLimits limits{SegmentMs(*config_, partition(), active.base_offset()),
                                   static_cast<uint64_t>(max_bytes),
                                   static_cast<uint64_t>(config_->segment_index_bytes)};
  DOHLE_ASSIGN_OR_RETURN(const bool roll,
                         active.ShouldRoll(limits, batches.bytes.size(), batches.headers.back().last_offset(),
                                           max_timestamp, now_ms));
  if (!roll) return OkStatus();
  if (!may_block) return AppendWouldBlock();
  // The new segment starts at the log end even if the batches of a compacted leader skip offsets, because
  // recovery treats a gap between segments as data loss. The exception is a gap that is too large for the
  // 32-bit relative offsets of one segment.
  const Offset last = batches.headers.back().last_offset();
  const bool far = last - log_end_offset() > INT32_MAX;
  return RollAt(far ? batches.headers.front().base_offset : log_end_offset(), now_ms);
}

Status Log::MaybeRoll(int64_t now_ms, bool force) {
  Segment& active = segments_.active();
  if (active.size() == 0) return OkStatus();
  if (!force) {
    const Segment::RollLimits limits{SegmentMs(*config_, partition(), active.base_offset()), UINT64_MAX,
                                     UINT64_MAX};
    DOHLE_ASSIGN_OR_RETURN(const TimestampOffset max, active.MaxTimestamp());
    DOHLE_ASSIGN_OR_RETURN(const bool roll,
                           active.ShouldRoll(limits, 0, log_end_offset(), max.timestamp_ms, now_ms));
    if (!roll) return OkStatus();
  }
  return Roll(now_ms);
}

Status Log::RollAt(Offset base_offset, int64_t now_ms, bool dropping) {
  DOHLE_CHECK(base_offset >= log_end_offset());
  DOHLE_RETURN_IF_ERROR(FinishTruncation());
  Segment& active = segments_.active();
  if (active.size() == 0 && active.base_offset() == base_offset) return OkStatus();
  // The log can end below its active segment if a truncation has met a damaged base offset, or if an append
  // has failed after a roll across a large gap. A new segment would then be out of order.
  if (base_offset <= active.base_offset())
    return DataLossError("cannot start a segment at offset {} after {}", base_offset.value(),
                         active.place().Path(kLogSuffix));
  Status ended = active.Seal();
  if (ended.ok()) {
    producers_.set_end_offset(base_offset);
    ended = snapshots_.Take(producers_);
  }
  // A segment that is about to be deleted needs neither complete indexes nor a snapshot. Retention must be
  // able to delete it even if the disk is full.
  if (!ended.ok() && !(dropping && absl::IsResourceExhausted(ended))) return ended;
  DOHLE_RETURN_IF_ERROR(segments_.Create(base_offset, now_ms));
  DOHLE_CHECK(segments_.active().base_offset() == base_offset);
  active.CloseFiles();
  if (tier_ != nullptr && tier_->listener != nullptr) tier_->listener->SegmentClosed();
  return OkStatus();
}

void Log::set_config(std::shared_ptr<const LogConfig> config) {
  config_ = std::move(config);
  if (tier_ != nullptr && !config_->remote_storage_enable) tier_->archived_end.reset();
}

StatusOr<ReadResult> Log::Read(const ReadOptions& options) {
  const Offset first = options.may_read_remote ? log_start_offset() : local_start_offset();
  if (options.offset < first || options.offset > log_end_offset())
    return MakeStatus(StatusCode::kOutOfRange, "offset {} of {} is outside the range [{}, {}]",
                      options.offset.value(), ToString(partition()), first.value(), log_end_offset().value());
  if (options.offset < local_start_offset()) {
    const RemoteReadPlan plan{remote_, options, local_start_offset(), epochs().entries()};
    return ReadResult{.remote = std::make_shared<RemoteReadPlan>(plan)};
  }
  return ReadBatches(segments_, offsets_, epochs(), options);
}

Status Log::AssignEpochStart(LeaderEpoch epoch, Offset start_offset) {
  // The leader consults the producer state before its first append, for example to verify a transaction.
  if (FollowsRestore(epoch)) producers_.EvictIdleProducers(0);
  epochs_.Assign(epoch, start_offset);
  // An incomplete copy can be elected uncleanly. Its new records must not look as if they lacked tombstones.
  compaction_.removed_end = std::min(compaction_.removed_end, start_offset);
  return OkStatus();
}

std::optional<Offset> Log::first_unstable_offset() const {
  const std::optional<Offset> first = producers_.first_unstable_offset();
  if (!first) return std::nullopt;
  return std::max(*first, log_start_offset());
}

void Log::RestoreHighWatermark(Offset high_watermark) {
  producers_.OnHighWatermark(high_watermark);
  if (high_watermark >= log_end_offset()) return;
  const auto restore = [this](const AbortedTransactionEntry& entry) {
    producers_.MarkUnreplicated(entry);
    return true;
  };
  // If an index is unreadable, the fetches that need it fail too.
  for (size_t i = segments_.IndexOf(high_watermark); i < segments_.size(); ++i)
    segments_.at(i).VisitAbortedTransactions(high_watermark, restore).IgnoreError();
}

Status Log::PrepareSegmentsForFlush(FlushBy by, FlushPlan& plan) {
  for (size_t i = segments_.FirstToFlush(recovery_point()); i < segments_.size(); ++i) {
    Segment& segment = segments_.at(i);
    // A restart does not rebuild the entries below the recovery point or a producer snapshot.
    DOHLE_RETURN_IF_ERROR(segment.WriteAbortedTransactions());
    if (!segments_.is_active(i)) {
      DOHLE_RETURN_IF_ERROR(segment.index().Write());
    } else if (config_->flush_messages == INT64_MAX) {
      // With flush.messages, producers would wait for two more syncs. The entries are then written later, as
      // they are on a full disk.
      (void)segment.index().Write();
    }
    if (by == FlushBy::kFileSystem || !segment.has_files()) continue;
    DOHLE_RETURN_IF_ERROR(segment.OpenFilesToSync(plan.files));
    // The indexes of the active segment are synced only if they were written.
    if (segments_.is_active(i)) continue;
    DOHLE_RETURN_IF_ERROR(segment.index().OpenFiles(plan.files));
    segment.CloseFiles();
  }
  return OkStatus();
}

StatusOr<FlushPlan> Log::PlanFlush(FlushBy by) {
  DOHLE_RETURN_IF_ERROR(FinishTruncation());
  FlushPlan plan;
  plan.offset = log_end_offset();
  plan.bytes = unflushed_bytes();
  plan.file_system = &file_system();
  plan.generation = segments_.generation();
  if (!needs_flush()) return plan;
  DOHLE_RETURN_IF_ERROR(epochs_.Save());
  DOHLE_RETURN_IF_ERROR(PrepareSegmentsForFlush(by, plan));
  // A failed snapshot is ignored, because it only makes the next restart replay more batches.
  if (snapshots_.snapshot_due() && snapshots_.Take(producers_).ok()) directory_->MarkChanged();
  DOHLE_RETURN_IF_ERROR(epochs_.AddTo(plan));
  directory_->AddTo(plan);
  // The descriptors are taken last, so that a failed plan does not close them without syncing them.
  segments_.TakeUnsyncedFiles(recovery_point(), plan);
  for (std::shared_ptr<env::File>& file : snapshots_.TakeUnsynced()) plan.files.push_back(std::move(file));
  epochs_.TakeUnsyncedFile(plan);
  DOHLE_CHECK(!has_unsynced_files());
  // A sync of the file system reports the write-back errors of closed files as well.
  if (by == FlushBy::kFileSystem) plan.files.clear();
  return plan;
}

bool Log::PlanFlushMayBlock() const {
  return truncation_unfinished_ || epochs_.needs_flush() || snapshots_.snapshot_due() ||
         !segments_.is_active(segments_.FirstToFlush(recovery_point())) || !segments_.active().is_open();
}

void Log::MarkFlushed(const FlushPlan& plan, int64_t now_ms) {
  last_flush_ms_ = now_ms;
  epochs_.MarkFlushed(plan);
  directory_->MarkFlushed(plan);
  // After a truncation, the plan's offsets may belong to new records that the sync did not cover.
  if (plan.offset <= recovery_point() || plan.generation != segments_.generation()) return;
  offsets_.OnFlush(plan.offset, plan.bytes);
  RemoveStraySnapshots();
}

Status Log::Execute(const StatusOr<FlushPlan>& plan, int64_t now_ms) {
  DOHLE_RETURN_IF_ERROR(plan.ok() ? plan->Execute() : plan.status());
  MarkFlushed(*plan, now_ms);
  return OkStatus();
}

void Log::RemoveStraySnapshots() {
  if (const Status removed = snapshots_.RemoveStrays(segments_); !removed.ok())
    log::Warning("storage", "Cannot remove old producer snapshots: {}", Message(removed));
}

bool Log::needs_flush() const {
  return recovery_point() < log_end_offset() || directory_->needs_flush() || epochs_.needs_flush() ||
         has_unsynced_files() || truncation_unfinished_;
}

bool Log::has_unsynced_files() const {
  return segments_.has_unsynced_files(recovery_point()) || epochs_.has_unsynced_file() ||
         snapshots_.has_unsynced_files();
}

Status Log::TruncateTo(Offset offset) {
  if (offset >= log_end_offset()) {
    DOHLE_RETURN_IF_ERROR(FinishTruncation());
    // This replica may have started an epoch as leader without appending any record. The next leader does not
    // know that epoch, so it is removed.
    epochs_.Truncate(std::nullopt, offset);
    return OkStatus();
  }
  if (offset < segments_.at(0).base_offset())
    return TruncateFullyAndStartAt(std::min(offset, log_start_offset()));
  log::Info("storage", "Truncating {} from offset {} to offset {}.", ToString(partition()),
            log_end_offset().value(), offset.value());
  DOHLE_RETURN_IF_ERROR(BeginTruncation(segments_.IndexOf(offset) + 1));
  DOHLE_CHECK(segments_.active().base_offset() <= offset);
  // Otherwise, a power failure could bring the deleted segments back behind the shortened one.
  if (const Status synced = truncation_unfinished_ ? directory_->Sync() : OkStatus(); !synced.ok())
    return AbortTruncation(synced);
  const StatusOr<Offset> kept_to = segments_.active().RemoveBatchesFrom(offset);
  if (!kept_to.ok()) return AbortTruncation(kept_to.status());
  truncation_unfinished_ = true;
  offsets_.OnTruncation(offset, *kept_to);
  DOHLE_CHECK(log_end_offset() <= offset);
  return FinishTruncation();
}

// The segments are deleted from the end, so that a crash leaves no gap.
Status Log::BeginTruncation(size_t kept_segments) {
  segments_.BeginRewrite();
  while (segments_.size() > kept_segments) {
    const Offset base = segments_.active().base_offset();
    if (const Status deleted = segments_.Delete(segments_.size() - 1); !deleted.ok())
      return AbortTruncation(deleted);
    truncation_unfinished_ = true;
    if (base < log_end_offset()) offsets_.OnTruncation(base, base);
  }
  return OkStatus();
}

Status Log::AbortTruncation(const Status& cause) {
  if (env::IsDeviceFailure(cause)) return cause;
  const Status finished = FinishTruncation();
  return env::IsDeviceFailure(finished) ? finished : cause;
}

Status Log::FinishTruncation() {
  if (!truncation_unfinished_) return OkStatus();
  if (archived_end() > log_end_offset()) tier_->archived_end = log_end_offset();
  keys_.Truncate(log_end_offset());
  history_.arrivals.Trim(log_start_offset().value(), log_end_offset().value());
  Segment& active = segments_.active();
  DOHLE_RETURN_IF_ERROR(active.FinishTruncation(log_end_offset()));
  epochs_.Truncate(std::nullopt, log_end_offset());
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset newest, active.MaxTimestamp());
  DOHLE_RETURN_IF_ERROR(ReplayProducers(segments_, offsets_, newest.timestamp_ms,
                                        config_->producer_id_expiration_ms, snapshots_, producers_,
                                        findings_.Mutable().suspects));
  DOHLE_CHECK(snapshots_.latest() <= log_end_offset());  // A restart would load the removed records' state.
  DOHLE_RETURN_IF_ERROR(directory_->Sync());
  truncation_unfinished_ = false;
  return OkStatus();
}

Status Log::TruncateFullyAndStartAt(Offset offset) { return RestartAfter({offset, offset}); }

Status Log::RestartAfter(const RemotePrefix& prefix) {
  if (!directory_->exists()) DOHLE_RETURN_IF_ERROR(CreateFiles());
  log::Info("storage", "Removing all records of {} and starting an empty log at offset {}.",
            ToString(partition()), prefix.end_offset.value());
  DOHLE_RETURN_IF_ERROR(BeginTruncation(0));
  directory_->MarkFirstSegment(prefix.start_offset);
  Status stored = snapshots_.RemoveAll();
  // The prefix is durable before its segment exists, because that segment alone would suggest a higher log
  // start offset.
  if (stored.ok() && !prefix.empty()) stored = boundary().StorePrefix(prefix);
  if (stored.ok()) stored = snapshots_.LoadLatest(prefix.start_offset, prefix.end_offset, producers_);
  if (!stored.ok()) producers_.Clear();
  const Offset offset = stored.ok() ? prefix.end_offset : prefix.start_offset;
  // The segment is added in memory first, so that the log has an active segment even if the disk is too full
  // to create its files.
  segments_.Begin(offset, last_flush_ms_);
  segments_.ClearUndecided(Offset(0), Offset(INT64_MAX));
  producers_.set_end_offset(offset);
  offsets_ = LogOffsets(offset);
  offsets_.SetStarts(prefix.start_offset, offset);
  keys_ = {};
  keys_.Add(prefix.start_offset, offset, std::nullopt);
  history_ = {kafka::ArrivalTimes(offset.value()), {}};
  epochs_.Replace(JoinEpochs(prefix.epochs, offset, {}));
  if (tier_ != nullptr) tier_->archived_end.reset();
  if (tier_ != nullptr && !has_remote_prefix()) stored.Update(boundary().UpdateStoredPrefix());
  DOHLE_RETURN_IF_ERROR(stored);
  truncation_unfinished_ = false;
  DOHLE_RETURN_IF_ERROR(CreateFiles());
  DOHLE_RETURN_IF_ERROR(directory_->Sync());
  epochs_.TrySave();
  return OkStatus();
}

Status Log::AdvanceLogStartOffset(Offset offset) {
  if (offset > log_end_offset())
    return MakeStatus(StatusCode::kOutOfRange,
                      "the log start offset {} of {} is beyond the log end offset {}", offset.value(),
                      ToString(partition()), log_end_offset().value());
  if (offset <= log_start_offset()) return OkStatus();
  const bool ends_prefix = has_remote_prefix() && offset >= local_start_offset();
  offsets_.SetStarts(offset, std::max(offset, local_start_offset()));
  history_.arrivals.Trim(offset.value(), log_end_offset().value());
  segments_.ClearUndecided(Offset(0), offset + 1);
  epochs_.Truncate(offset, std::nullopt);
  producers_.OnHighWatermark(offset);
  // The next start removes a description that is left over.
  if (ends_prefix) boundary().UpdateStoredPrefix().IgnoreError();
  return OkStatus();
}

StatusOr<int> Log::ApplyRetention(int64_t now_ms, Offset high_watermark, bool leads) {
  ExpireProducers(now_ms);
  if (config_->restoring()) return 0;
  // The deletion of a local segment also deletes all remote records. If the local segments alone exceed
  // retention.bytes, that is always correct.
  LogConfig limits = *config_;
  // A mirror follows the start of its source, whose segments end at other offsets.
  if ((tiered() && !leads) || limits.mirrored()) limits.cleanup_delete = false;
  if (has_remote_prefix() && tier().remote_timestamp_ms >= now_ms - limits.retention_ms)
    limits.retention_ms = -1;
  DOHLE_ASSIGN_OR_RETURN(const RetentionPlan plan,
                         PlanRetention(segments_, offsets_, limits, now_ms, high_watermark));
  if (plan.segments == 0) return 0;
  DOHLE_CHECK(plan.segments <= segments_.size());
  size_t removed = 0;
  Status done;
  while (done.ok() && removed < plan.segments) {
    // Kafka rolls before it deletes anything. Here the roll comes last, because on a full disk it may succeed
    // only after the other segments have been deleted.
    if (segments_.size() == 1) done = RollAt(log_end_offset(), now_ms, /*dropping=*/true);
    if (!done.ok()) break;
    DOHLE_CHECK(segments_.size() > 1 && segments_.at(1).base_offset() <= high_watermark);
    log::Info("storage", "Deleting the segment at offset {1} of {0} because of {2}.", ToString(partition()),
              segments_.at(0).base_offset().value(), plan.reason);
    directory_->MarkFirstSegment(segments_.at(1).base_offset());
    done = segments_.Delete(0);
    if (done.ok()) ++removed;
  }
  if (removed == 0) return done;
  const Offset first = segments_.at(0).base_offset();
  DOHLE_RETURN_IF_ERROR(AdvanceLogStartOffset(first));
  DOHLE_RETURN_IF_ERROR(snapshots_.RemoveBelow(first));
  offsets_.OnFlush(first, 0);  // The deleted records no longer need a flush.
  if (!done.ok()) return done;
  return static_cast<int>(removed);
}

StatusOr<FlushPlan> Log::PlanClose(FlushBy by) {
  if (const Status created = CreateFiles(); !created.ok()) {
    if (env::IsDeviceFailure(created)) return created;
    // The log has no records, so nothing is lost. The next start creates it again.
    log::Warning("storage", "Cannot create the log files of {} yet: {}", ToString(partition()),
                 Message(created));
    return FlushPlan();
  }
  DOHLE_RETURN_IF_ERROR(FinishTruncation());
  DOHLE_RETURN_IF_ERROR(segments_.active().Seal());
  DOHLE_RETURN_IF_ERROR(epochs_.Save());
  producers_.set_end_offset(log_end_offset());
  DOHLE_RETURN_IF_ERROR(snapshots_.Take(producers_));
  DOHLE_ASSIGN_OR_RETURN(FlushPlan plan, PlanFlush(by));
  segments_.CloseFiles();  // The plan holds its own references to the files that still have to be synced.
  return plan;
}

Status Log::RenameDirectory(const std::string& directory) {
  segments_.CloseFiles();
  return directory_->Rename(directory);
}

Status Log::RenameDurably(const std::string& directory) {
  DOHLE_RETURN_IF_ERROR(RenameDirectory(directory));
  return file_system().SyncDirectory(env::ParentPath(directory));
}

TierState& Log::tier() {
  if (tier_ == nullptr) tier_ = std::make_unique<TierState>();
  return *tier_;
}

bool Log::archive_is_known() const { return tier_ != nullptr && tier_->archived_end.has_value(); }

Offset Log::archived_end() const { return archive_is_known() ? *tier_->archived_end : kNoOffset; }

RemoteBoundary Log::boundary() { return {*directory_, segments_, epochs_, snapshots_, offsets_, tier()}; }

void Log::RecordArchived(const ArchivedRange& archived) {
  if (config_->remote_storage_enable) boundary().RecordArchived(archived);
}

StatusOr<RemotePrefix> Log::PrefixBelow(Offset offset) {
  if (offset > log_start_offset()) DOHLE_RETURN_IF_ERROR(FinishTruncation());
  return boundary().PrefixBelow(offset);
}

Status Log::DropSegmentsBelow(Offset offset) {
  DOHLE_RETURN_IF_ERROR(FinishTruncation());
  return boundary().DropSegmentsBelow(offset);
}

Status Log::Prepend(const Segment& copy, std::string_view producer_snapshot, int64_t now_ms) {
  DOHLE_RETURN_IF_ERROR(CreateFiles());
  DOHLE_RETURN_IF_ERROR(FinishTruncation());
  return boundary().Prepend(copy, producer_snapshot, now_ms);
}

Status Log::InstallCleaned(const CleanedSegment& cleaned, int64_t now_ms) {
  DOHLE_RETURN_IF_ERROR(segments_.Replace(cleaned, now_ms));
  if (cleaned.replaced_segments > 1) RemoveStraySnapshots();
  return OkStatus();
}

Status Log::StoreCompaction(const CompactionState& state) {
  DOHLE_RETURN_IF_ERROR(CreateFiles());
  DOHLE_RETURN_IF_ERROR(file_system().WriteFileAtomically(directory_->PathOf(kCompactionStateFile),
                                                          EncodeCompactionState(state)));
  compaction_ = state;
  return OkStatus();
}

Status Log::MarkCompacted() {
  if (compaction_.compacted) return OkStatus();
  CompactionState state = compaction_;
  state.compacted = true;
  return StoreCompaction(state);
}

Status Log::RebuildProducers(int64_t now_ms) {
  DOHLE_RETURN_IF_ERROR(FinishTruncation());
  // No local batch can replace the state at the end of the remote records.
  DOHLE_RETURN_IF_ERROR(snapshots_.RemoveAbove(has_remote_prefix() ? local_start_offset() : kNoOffset));
  directory_->MarkChanged();
  const Status replayed = ReplayProducers(segments_, offsets_, now_ms, config_->producer_id_expiration_ms,
                                          snapshots_, producers_, findings_.Mutable().suspects);
  // The next write repeats the replay, as it does after a failed truncation.
  if (!replayed.ok()) truncation_unfinished_ = true;
  DOHLE_RETURN_IF_ERROR(replayed);
  DOHLE_RETURN_IF_ERROR(directory_->Sync());
  // A failed snapshot is ignored, because it only makes the next start replay the log again.
  snapshots_.Take(producers_).IgnoreError();
  return OkStatus();
}

Status Log::InstallRepaired(const Segment& copy, bool has_new_transactions) {
  const size_t i = segments_.IndexOf(copy.base_offset());
  DOHLE_CHECK(segments_.HasBase(copy.base_offset()) && !segments_.is_active(i));
  segments_.BeginRewrite();  // Compactions and verifications that are in progress have read the old file.
  // The copy may have records that a scan for keys did not see.
  keys_.Add(copy.base_offset(), segments_.EndOf(i, log_end_offset()), std::nullopt);
  if (!has_new_transactions) return segments_.at(i).ReplaceFilesWith(copy);
  // The snapshots are removed first, so that a restart completes the rebuild.
  DOHLE_RETURN_IF_ERROR(snapshots_.RemoveAbove(copy.base_offset()));
  DOHLE_RETURN_IF_ERROR(segments_.at(i).ReplaceFilesWith(copy));
  DOHLE_ASSIGN_OR_RETURN(const TimestampOffset newest, segments_.at(i).MaxTimestamp());
  Status replayed =
      ReplayProducers(segments_, offsets_, newest.timestamp_ms, config_->producer_id_expiration_ms,
                      snapshots_, producers_, findings_.Mutable().suspects);
  // The next write repeats the replay, as it does after a failed truncation.
  if (!replayed.ok()) truncation_unfinished_ = true;
  return replayed;
}

void Log::MarkComplete(Offset base_offset) {
  const size_t i = segments_.IndexOf(base_offset);
  segments_.at(i).set_lost_from(std::nullopt);
  segments_.ClearUndecided(base_offset, segments_.EndOf(i, log_end_offset()));
}

Status Log::RebuildEpochs() {
  DOHLE_ASSIGN_OR_RETURN(LeaderEpochCache scanned, ScanLeaderEpochs(segments_));
  // The epoch of a leader that has not appended anything yet appears in no batch.
  for (const EpochStart& entry : epochs().entries()) {
    if (entry.start_offset == log_end_offset() && entry.epoch > scanned.latest())
      scanned.Assign(entry.epoch, entry.start_offset);
  }
  epochs_.Replace(JoinEpochs(epochs().entries(), local_start_offset(), scanned));
  epochs_.TrySave();
  return OkStatus();
}

Status Log::CopyMetadataFrom(const Log& source) {
  DOHLE_CHECK(source.partition() == partition() && source.log_end_offset() == log_end_offset());
  if (source.truncation_unfinished_)
    return MakeStatus(StatusCode::kAborted, "a truncation of {} has not finished yet", ToString(partition()));
  DOHLE_RETURN_IF_ERROR(FinishTruncation());
  if (compaction_ != source.compaction_) DOHLE_RETURN_IF_ERROR(StoreCompaction(source.compaction_));
  config_ = source.config_;
  keys_ = source.keys_;
  history_ = source.history_;
  remote_ = source.remote_;
  // The copy keeps the segments that the source has dropped since, because its own segments may end at other
  // offsets.
  const Offset start = source.log_start_offset();
  offsets_.SetStarts(start,
                     std::max(start, std::min(segments_.at(0).base_offset(), source.local_start_offset())));
  epochs_.CopyFrom(source.epochs_);
  if (source.tier_ != nullptr) {
    tier() = *source.tier_;
    DOHLE_RETURN_IF_ERROR(boundary().UpdateStoredPrefix());
  }
  DOHLE_RETURN_IF_ERROR(snapshots_.Take(source.producers_));
  directory_->MarkChanged();
  return OkStatus();
}

}  // namespace dohle::storage
