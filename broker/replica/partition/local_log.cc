#include "broker/replica/partition/local_log.h"

namespace dohle::replica {
namespace {

// Returns true if a segment has been rolled but not flushed. The callers then date the unflushed data to the
// time 0, so that the background flush handles the log at once, as in Apache Kafka. If a power failure tore
// the closed segment, the log would end there.
bool HasUnflushedClosedSegment(const storage::Log& log) {
  return log.recovery_point() < log.segments().active().base_offset();
}

}  // namespace

LocalLog::LocalLog(storage::LoadedLog loaded, Offset high_watermark, env::BlockingPool& pool,
                   StorageListener* listener)
    : name_(loaded.partition),
      pool_(pool),
      listener_(listener),
      directory_id_(std::make_shared<const DirectoryId>(loaded.directory_id)),
      log_(std::move(loaded.log)),
      high_watermark_(high_watermark),
      cleaned_to_(loaded.cleaned_to) {
  // A cleaner checkpoint beyond the log end belongs to an earlier log with the same name.
  if (cleaned_to_ && *cleaned_to_ > log_->log_end_offset()) cleaned_to_.reset();
  if (const storage::LoadFindings* findings = log_->load_findings()) damage_.Load(*findings);
  if (listener_ != nullptr) stored_log_start_ = log_->log_start_offset().value();
  OnTruncation();
}

void LocalLog::OnCheckpointWritten(uint64_t turn, Offset log_start) {
  if (turn < stored_turn_) return;
  stored_turn_ = turn;
  stored_log_start_ = log_start.value();
}

Status LocalLog::NotLeaderError() const {
  if (!offline_.ok()) return offline_;
  return FailedPreconditionError("this broker is not the leader of {}", ToString(name_));
}

Status LocalLog::UnusableError() const {
  if (!offline_.ok()) return offline_;
  return FailedPreconditionError("{} is no longer on this broker", ToString(name_));
}

Status LocalLog::CheckNotRestoring() const {
  if (!log().config().restoring()) return OkStatus();
  return FailedPreconditionError("{} is being restored from a backup", ToString(name_));
}

Offset LocalLog::LastStableOffset() const {
  DOHLE_CHECK(high_watermark_ <= log().log_end_offset());
  return std::min(log_->first_unstable_offset().value_or(high_watermark_), high_watermark_);
}

storage::PartitionCheckpoint LocalLog::Checkpoint() const {
  DOHLE_CHECK(usable() && high_watermark_ <= log_->log_end_offset());
  std::optional<Offset> log_start_offset;
  if (log_->needs_log_start_checkpoint()) log_start_offset = log_->log_start_offset();
  // A rebuild shortens segments as compaction does, so the checkpoint marks both cases as compacting.
  const bool compacting = compacting_ || log_->compaction().needs_rebuild;
  return {name_,        directory_id(), log_->recovery_point(), log_start_offset, high_watermark_,
          cleaned_to(), TopicId(),      log_->Inventory(),      compacting};
}

env::Task<StatusOr<storage::AppendResult>> LocalLog::AppendOnIoThread(
    absl::FunctionRef<StatusOr<storage::AppendResult>(bool)> append) {
  return env::RunBlocking<StatusOr<storage::AppendResult>>(append_pool(), [this, append] {
    const env::MonotonicTime began = writer_.BeginAppend();
    StatusOr<storage::AppendResult> appended = append(/*may_block=*/true);
    writer_.EndAppend(began);
    return appended;
  });
}

env::Task<Status> LocalLog::AdvanceLogStartOffset(Offset offset) {
  Status advanced;
  if (offset > log().log_start_offset()) {
    advanced = co_await OnIoThread(append_pool(), [&] { return log_->AdvanceLogStartOffset(offset); });
    RequestCheckpoint();
  }
  MarkChanged();
  co_return advanced;
}

env::Task<Status> LocalLog::CreateFiles() {
  DOHLE_CHECK(usable());
  Status created = co_await OnIoThread(append_pool(), [this] { return log_->CreateFiles(); });
  if (!created.ok()) ReportFailure("creation of the log", created);
  co_return created;
}

bool LocalLog::AdvanceHighWatermark(Offset offset, Notifications& notifications) {
  // The records of an offline log may be lost, so they must not be committed.
  DOHLE_CHECK(usable());
  offset = std::min(offset, log().log_end_offset());
  if (offset <= high_watermark_) return false;
  if (high_watermark_ == Offset(0) && listener_ != nullptr) listener_->FirstRecordsCommitted();
  high_watermark_ = offset;
  MarkChanged();
  log_->OnHighWatermark(offset);
  notifications.readable_bytes += uncommitted_.TakeUpTo(offset);
  notifications.consumers = consumers_.Live();
  return true;
}

void LocalLog::OnAppend(uint64_t bytes, int64_t now_ms) {
  DOHLE_CHECK(usable());
  if (unflushed_bytes_.exchange(log_->unflushed_bytes(), std::memory_order_relaxed) == 0)
    unflushed_since_ms_.store(now_ms, std::memory_order_relaxed);
  if (bytes == 0) return;
  if (HasUnflushedClosedSegment(*log_)) unflushed_since_ms_.store(0, std::memory_order_relaxed);
  PublishProducerCount();
  DOHLE_CHECK(high_watermark_ < log_->log_end_offset());
  MarkChanged();
  uncommitted_.Add(log_->log_end_offset(), static_cast<int64_t>(bytes));
}

void LocalLog::OnFlush(int64_t now_ms) {
  // After a device failure, a successful sync proves nothing about the records.
  DOHLE_CHECK(usable());
  unflushed_bytes_.store(log_->unflushed_bytes(), std::memory_order_relaxed);
  unflushed_since_ms_.store(HasUnflushedClosedSegment(*log_) ? 0 : now_ms, std::memory_order_relaxed);
  writer_.OnFlush();
}

void LocalLog::OnRetention() {
  damage_.Trim(log().local_start_offset(), log_->log_end_offset());
  PublishDamage();
  unflushed_bytes_.store(log_->unflushed_bytes(), std::memory_order_relaxed);
}

// Loading or replacing a log can change both of its ends as well, so those operations call this method too.
void LocalLog::OnTruncation() {
  PublishProducerCount();
  const Offset end = log().log_end_offset();
  high_watermark_ = std::min(std::max(high_watermark_, log_->local_start_offset()), end);
  // A truncation rebuilds the producer state, from which the last stable offset follows.
  log_->RestoreHighWatermark(high_watermark_);
  // Records that are appended after a truncation are not compacted, even if they reuse compacted offsets.
  if (cleaned_to_) cleaned_to_ = std::min(*cleaned_to_, end);
  uncommitted_.Truncate(end);
  OnRetention();
}

void LocalLog::OnCompaction(Offset cleaned_to) {
  // The log may have been truncated since the last segment was installed.
  cleaned_to_ = std::min(cleaned_to, log().log_end_offset());
  MarkChanged();
}

void LocalLog::PublishDamage() {
  needs_rebuild_.store(has_log() && log_->compaction().needs_rebuild, std::memory_order_relaxed);
  damaged_.store(damage_.damaged(), std::memory_order_relaxed);
  needs_repair_.store(damage_.has_work(), std::memory_order_relaxed);
  repair_count_.store(damage_.repair_count(), std::memory_order_relaxed);
}

void LocalLog::RequestVerificationAfter(const Status& failure) {
  if (!storage::IndicatesDamage(failure)) return;
  damage_.RequestVerification({.read_failed = true});
  PublishDamage();
}

void LocalLog::ReportFailure(std::string_view what, const Status& failure) {
  DOHLE_CHECK(!failure.ok());
  if (env::IsDeviceFailure(failure) && offline_.ok()) {
    // The log goes offline immediately and permanently, because the content of the disk is unknown after a
    // failed write or sync.
    MarkOffline(failure);
    MarkChanged();
    if (listener_ != nullptr) listener_->DirectoryFailed(directory_id(), name_, failure);
  } else if (listener_ != nullptr) {
    listener_->RequestFailed(name_, what, failure);
  }
}

void LocalLog::MarkOffline(Status cause) {
  DOHLE_CHECK(!cause.ok());
  offline_.Update(std::move(cause));
  unflushed_bytes_.store(0, std::memory_order_relaxed);
}

env::Task<storage::FutureLog::Outcome> LocalLog::ReplaceWith(storage::FutureLog& future, Uuid unique,
                                                             int64_t now_ms) {
  DOHLE_CHECK(usable() && future.directory_id() != directory_id());
  auto replaced = co_await OnIoThread(pool_, [&] { return future.Replace(log_, unique, now_ms); });
  if (!replaced.ok()) co_return replaced;
  // After the swap, `future` holds the old log. Both logs must end at the same offset, or the partition would
  // assign some offsets a second time.
  DOHLE_CHECK(log_->log_end_offset() == future.log().log_end_offset());
  directory_id_.store(std::make_shared<const DirectoryId>(future.directory_id()));
  writer_.MoveTo(pacer());
  MarkChanged();
  OnTruncation();
  OnFlush(now_ms);
  co_return replaced;
}

}  // namespace dohle::replica
