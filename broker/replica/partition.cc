#include "broker/replica/partition.h"

#include <algorithm>
#include <utility>

#include "broker/replica/rules.h"
#include "broker/replica/warm_up.h"
#include "lib/base/log.h"

namespace dohle::replica {

Partition::~Partition() { delete attachment_.load(); }

Partition::Partition(NodeId node_id, storage::LoadedLog loaded, Offset high_watermark,
                     env::BlockingPool& pool, storage::FlushTimes flush_times, StorageListener* listener,
                     const ReplicationContext* replication)
    : node_id_(node_id),
      topic_id_(loaded.topic_id),
      name_(loaded.partition),
      pool_(pool),
      flush_times_(std::move(flush_times)),
      listener_(listener),
      replication_(replication),
      config_(loaded.log->shared_config()),
      log_(std::move(loaded.log)),
      high_watermark_(high_watermark),
      cleaned_to_(loaded.cleaned_to),
      directories_{loaded.directory_id} {
  directory_id_ = &directories_.front();
  announced_id_ = directory_id_.load();
  // A cleaner checkpoint beyond the log end belongs to an earlier log with the same name.
  if (cleaned_to_ && *cleaned_to_ > log_->log_end_offset()) cleaned_to_.reset();
  if (const storage::LoadFindings* findings = log_->load_findings()) damage_.Load(*findings);
  SyncStateWithLog();
}

void Partition::SyncStateWithLog() {
  const Offset end = log_->log_end_offset();
  high_watermark_ = std::clamp(high_watermark_, log_->log_start_offset(), end);
  // The producer state was rebuilt from the batches, so all its completed transactions count as unreplicated.
  // Without this call, the last stable offset would not advance until the next append.
  log_->OnHighWatermark(high_watermark_);
  // Records that are appended after a truncation are not compacted, even if they reuse compacted offsets.
  if (cleaned_to_) cleaned_to_ = std::min(*cleaned_to_, end);
  unreadable_.Truncate(end);
  damage_.Trim(log_->log_start_offset(), end);
  PublishDamage();
  unflushed_bytes_.store(log_->unflushed_bytes(), std::memory_order_relaxed);
}

void Partition::PublishDamage() {
  damaged_.store(damage_.damaged(), std::memory_order_relaxed);
  needs_repair_.store(damage_.has_work(), std::memory_order_relaxed);
  repair_count_.store(damage_.repair_count(), std::memory_order_relaxed);
}

void Partition::RequestVerificationAfter(const Status& failure) {
  if (!storage::IndicatesDamage(failure)) return;
  damage_.RequestVerification({.read_failed = true});
  PublishDamage();
}

Status Partition::NotLeaderError() const {
  if (!offline_.ok()) return offline_;
  return MakeStatus(StatusCode::kFailedPrecondition, "this broker is not the leader of {}", ToString(name_));
}

Status Partition::UnavailablePartitionError() const {
  if (!offline_.ok()) return offline_;
  return MakeStatus(StatusCode::kFailedPrecondition, "{} is no longer on this broker", ToString(name_));
}

void Partition::ReportFailure(std::string_view what, const Status& failure) {
  if (env::IsDeviceFailure(failure) && offline_.ok()) {
    // The partition goes offline immediately and permanently, because the content of the disk is unknown
    // after a failed write or sync.
    offline_ = failure;
    MarkChanged();
    unflushed_bytes_.store(0, std::memory_order_relaxed);
    if (listener_ != nullptr) listener_->DirectoryFailed(directory_id(), name_, failure);
  } else if (listener_ != nullptr) {
    listener_->RequestFailed(name_, what, failure);
  }
}

env::Task<void> Partition::SetConfig(std::shared_ptr<const storage::LogConfig> config) {
  config_.store(config);
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (log_ != nullptr) log_->set_config(std::move(config));
    // A lower min.insync.replicas may allow the high watermark to advance.
    if (replicating_ != nullptr && !gone()) UpdateDurableEnd(Offset(0), notifications);
  }
  Notify(std::move(notifications));
}

FetchError Partition::CheckEpoch(LeaderEpoch current, bool only_from_leader) const {
  if (!offline_.ok()) return FetchError::kStorage;
  if (log_ == nullptr) return FetchError::kNotLeader;
  if (current != kNoLeaderEpoch) {
    if (current < leadership_.leader_epoch) return FetchError::kFencedLeaderEpoch;
    if (current > leadership_.leader_epoch) return FetchError::kUnknownLeaderEpoch;
  }
  const bool serves = leads() || (!only_from_leader && leadership_.leader_epoch != kNoLeaderEpoch);
  return serves ? FetchError::kNone : FetchError::kNotLeader;
}

Offset Partition::LastStableOffset() const {
  const auto unstable = log_->first_unstable_offset();
  return unstable ? std::min(*unstable, high_watermark_) : high_watermark_;
}

StatusOr<storage::ReadResult> Partition::ReadUndamaged(storage::ReadOptions read,
                                                       bool from_debugging_replica) {
  const bool has_peers = leadership_.replicas.size() > 1;
  const bool waits_for_repair = has_peers && !from_debugging_replica;
  const auto retry_later = [] { return MakeStatus(StatusCode::kAborted, "the records are being repaired"); };
  if (damage_.damaged() && read.offset >= log_->log_start_offset()) {
    const ReadDecision decision = damage_.DecideRead(read.offset, waits_for_repair);
    if (decision.action == ReadDecision::Action::kRetry) return retry_later();
    if (decision.action == ReadDecision::Action::kCorrupt)
      return MakeStatus(StatusCode::kDataLoss, "offset {} in {} is corrupt", read.offset.value(),
                        log_->directory());
    read.upper_bound = std::min(read.upper_bound, decision.upper_bound);
  }
  StatusOr<storage::ReadResult> result = log_->Read(read);
  if (!result.ok()) {
    if (!storage::IndicatesDamage(result.status())) return result;
    damage_.RequestVerification(
        {.from = read.offset, .max_bytes = std::max<uint64_t>(1, read.max_bytes), .read_failed = true});
    PublishDamage();
    if (waits_for_repair && damage_.ExpectsRepair()) return retry_later();
    return result;
  }
  const std::optional<storage::Damage>& irregularity = result->irregularity;
  if (irregularity && waits_for_repair &&
      (irregularity->kind != storage::Damage::Kind::kMissing || !GapsExpected()) &&
      damage_.Add(*irregularity)) {
    PublishDamage();
    return retry_later();
  }
  const auto now_ms = [this] { return View().now_ms; };
  if (result->records.length > 0 && !from_debugging_replica &&
      damage_.RecordFetch(read.offset, result->records.length, now_ms))
    PublishDamage();
  return result;
}

bool Partition::ReadInto(const FetchOptions& options, bool may_block, FetchedPartition* fetched) {
  fetched->high_watermark = high_watermark_;
  fetched->last_stable_offset = LastStableOffset();
  fetched->log_start_offset = log_->log_start_offset();
  if (options.last_fetched_epoch != kNoLeaderEpoch && g_rules.find_divergence) {
    const storage::EpochEnd end = log_->EndOffsetForEpoch(options.last_fetched_epoch);
    const bool unknown = end.epoch == kNoLeaderEpoch || end.end_offset == kNoOffset;
    if (unknown || options.offset < log_->log_start_offset()) {
      fetched->problem = FetchError::kOffsetOutOfRange;
      return true;
    }
    if (end.epoch < options.last_fetched_epoch || end.end_offset < options.offset) {
      fetched->diverging_epoch = end;
      return true;
    }
  }
  storage::ReadOptions read;
  read.offset = options.offset;
  read.max_bytes = options.max_bytes;
  read.upper_bound = options.read_committed ? fetched->last_stable_offset : high_watermark_;
  if (options.follower || !g_rules.read_below_high_watermark) read.upper_bound = log_->log_end_offset();
  fetched->at_end = options.offset >= read.upper_bound;
  read.min_one_batch = options.min_one_batch;
  read.may_block = may_block;
  read.aborted_transactions = options.read_committed;
  auto result = ReadUndamaged(read, options.from_debugging_replica);
  if (result.ok()) {
    // A partial batch is useless to the client, so no records are returned. The partition then comes earlier
    // in the next fetch.
    if (!result->first_batch_incomplete) fetched->records = std::move(result->records);
    fetched->has_more = result->has_more && fetched->records.length > 0;
    fetched->aborted = std::move(result->aborted);
  } else if (absl::IsOutOfRange(result.status())) {
    // A follower may lack committed records, and a consumer would reset its position needlessly. A replica
    // that asks for a repair must learn that the records are not here.
    const bool is_final = (leads() && !deposed()) || options.from_debugging_replica;
    fetched->problem = is_final ? FetchError::kOffsetOutOfRange : FetchError::kNotLeader;
  } else if (!may_block && absl::IsUnavailable(result.status())) {
    return false;
  } else if (absl::IsAborted(result.status())) {
    // All clients retry after this error, and they also find the new leader if there is one.
    fetched->problem = FetchError::kNotLeader;
  } else {
    fetched->problem = FetchError::kStorage;
    fetched->storage_status = result.status();
    ReportFailure("fetch", result.status());
  }
  return true;
}

env::Task<FetchedPartition> Partition::Fetch(FetchOptions options, std::shared_ptr<FetchListener> listener) {
  FetchedPartition fetched;
  Notifications notifications;
  bool fresh = false;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    fetched.leader = leadership_.leader;
    fetched.leader_epoch = leadership_.leader_epoch;
    fetched.reassigning = leadership_.reassigning();
    fetched.problem = CheckEpoch(options.current_leader_epoch, options.only_from_leader);
    fetched.storage_status = offline_;
    if (options.follower && fetched.problem == FetchError::kNone) fetched.problem = CheckFollower(options);
    if (fetched.problem == FetchError::kNone && !ReadInto(options, false, &fetched)) {
      // The batch headers or index pages are not cached. The read is repeated on an I/O thread, which holds
      // the lane but does not block the event loop.
      auto read = [&] { return ReadInto(options, true, &fetched); };
      co_await env::RunBlocking<bool>(pool_, read);
    }
    if (options.follower && fetched.problem == FetchError::kNone && !fetched.diverging_epoch) {
      fetched.catching_up = !replicating_->machine.InSync(options.follower->fetch.follower);
      fetched.withheld_by_quota = fetched.catching_up && options.follower->throttled;
      if (fetched.withheld_by_quota) fetched.records = {};
      fetched.problem = UpdateFollowerState(options, fetched.records.length > 0, notifications);
      fetched.high_watermark = high_watermark_;
    }
    fetched.changes = changes();
    if (listener != nullptr && fetched.problem == FetchError::kNone) {
      if (!options.follower) {
        consumers_.Add(listener);
      } else if (fetched.withheld_by_quota) {
        replicating_->followers.Remove(listener);
      } else {
        replicating_->followers.Add(listener);
      }
    }
    // Unflushed records at the end of the log were written recently, so they are in the page cache.
    fresh = fetched.records.length == 0 || (!fetched.has_more && options.offset >= log_->recovery_point());
  }
  if (options.follower) Notify(std::move(notifications));
  if (!fresh && !SeemsCached(fetched.records)) co_await WarmUp(pool_, fetched.records);
  co_return fetched;
}

env::Task<void> Partition::RemoveListener(std::shared_ptr<FetchListener> listener) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  consumers_.Remove(listener);
  if (replicating_ != nullptr) replicating_->followers.Remove(listener);
}

env::Task<EpochCheck> Partition::CheckEpochAndBounds(LeaderEpoch current_leader_epoch,
                                                     bool only_from_leader) {
  EpochCheck check;
  env::LaneGuard in_lane = co_await lane_.Enter();
  check.problem = CheckEpoch(current_leader_epoch, only_from_leader);
  if (check.problem != FetchError::kNone) co_return check;
  check.high_watermark = high_watermark_;
  check.last_stable_offset = LastStableOffset();
  check.log_start_offset = log_->log_start_offset();
  check.log_end_offset = log_->log_end_offset();
  check.high_watermark_lags = replicating_ != nullptr && high_watermark_ < epoch_start_;
  co_return check;
}

env::Task<Status> Partition::WithLog(Look look) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (!leads()) co_return NotLeaderError();
  co_return look(*log_, high_watermark_);
}

env::Task<Status> Partition::SearchLog(Look look) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (!leads()) co_return NotLeaderError();
  auto search = [this, look] { return look(*log_, high_watermark_); };
  Status searched = co_await env::RunBlocking<Status>(pool_, search);
  RequestVerificationAfter(searched);
  co_return searched;
}

env::Task<Status> Partition::Inspect(absl::FunctionRef<Status(const ReplicaAccess&)> inspect) {
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (gone()) co_return UnavailablePartitionError();
  auto run = [this, inspect] {
    return inspect({*log_, damage_, leadership_, high_watermark_, GapsExpected()});
  };
  const uint32_t old_repair_count = damage_.repair_count();
  Status inspected = co_await env::RunBlocking<Status>(pool_, run);
  // A move may have copied the damage before it was found, so the copy starts again after a repair.
  if (future_ != nullptr && damage_.repair_count() != old_repair_count) future_->log->OnTruncation(Offset(0));
  if (env::IsDeviceFailure(inspected)) ReportFailure("verification or repair", inspected);
  PublishDamage();
  co_return inspected;
}

env::Task<PartitionSummary> Partition::Summarize() {
  PartitionSummary summary;
  summary.partition = name_;
  summary.topic_id = topic_id_;
  env::LaneGuard in_lane = co_await lane_.Enter();
  summary.directory_id = directory_id();
  summary.offline = !offline_.ok();
  if (gone()) co_return summary;
  summary.leader = leads();
  summary.leader_epoch = leadership_.leader_epoch;
  summary.log_start_offset = log_->log_start_offset();
  summary.log_end_offset = log_->log_end_offset();
  summary.high_watermark = high_watermark_;
  summary.last_stable_offset = LastStableOffset();
  summary.size_bytes = log_->size_bytes();
  summary.segment_count = log_->segment_count();
  summary.producer_ids = log_->producer_count();
  if (future_ != nullptr) {
    const storage::FutureLog::Progress& progress = future_->log->progress();
    FutureSummary& future = summary.future.emplace();
    future.directory_id = future_->log->directory_id();
    future.size_bytes = progress.size_bytes;
    future.offset_lag = log_->log_end_offset() - progress.end_offset;
  }
  co_return summary;
}

const Attachment& Partition::Attach(std::unique_ptr<const Attachment> attachment) {
  const Attachment* there = nullptr;
  if (attachment_.compare_exchange_strong(there, attachment.get(), std::memory_order_acq_rel)) {
    return *attachment.release();
  }
  return *there;
}

env::Task<std::unique_ptr<storage::Log>> Partition::GoOffline(DirectoryId directory, Status cause) {
  std::unique_ptr<storage::Log> log;
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (directory != directory_id()) co_return nullptr;
    if (offline_.ok()) offline_ = std::move(cause);
    unflushed_bytes_.store(0, std::memory_order_relaxed);
    log = std::move(log_);
    FailAllWaiters(notifications);
  }
  Notify(std::move(notifications));
  co_return log;
}

env::Task<std::unique_ptr<storage::Log>> Partition::Release() {
  std::unique_ptr<storage::Log> log;
  Notifications notifications;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    log = std::move(log_);
    FailAllWaiters(notifications);
  }
  Notify(std::move(notifications));
  co_return log;
}

}  // namespace dohle::replica
