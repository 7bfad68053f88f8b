#include "broker/metadata/log/kraft_log.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/quorum_recovery.h"
#include "lib/base/check.h"
#include "lib/base/error_cause.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/messages/metadata_record.h"

namespace dohle::metadata {
namespace {

constexpr absl::Duration kDiskFullRetryDelay = absl::Seconds(1);
constexpr absl::Duration kDrainTimeout = absl::Milliseconds(300);
constexpr absl::Duration kSnapshotCheckInterval = absl::Seconds(60);
constexpr absl::Duration kBrokerProgressInterval = absl::Seconds(2);
constexpr int64_t kWaitForAllVotersMs = 12'000;  // See broker/raft/restart_wait.h.
// A leader steps down if it has records to publish, but publishes none for this long.
constexpr int kLeaderStallSeconds = 20;

const std::string& NoOp() {
  static const std::string record = kafka::EncodeMetadataRecord(kafka::NoOpRecord(), 0);
  return record;
}

Status Cancelled() { return MakeStatus(StatusCode::kCancelled, "the metadata log is stopped"); }

}  // namespace

// ---- Loading, starting and stopping

StatusOr<std::unique_ptr<MetadataLog>> MetadataLog::Open(MetadataLogOptions options) {
  DOHLE_CHECK(options.file_system != nullptr && options.clock != nullptr);
  options.static_voters.Sort();
  auto log = std::make_unique<KraftLog>(std::move(options));
  DOHLE_RETURN_IF_ERROR(log->Load());
  return log;
}

Status KraftLog::Load() {
  DOHLE_RETURN_IF_ERROR(log_.Open());
  DOHLE_RETURN_IF_ERROR(images_.Load());
  if (options_.on_loaded) options_.on_loaded(images_.image());
  const raft::VoterSet& voters = log_.control().Latest().voters;
  if (voters.voters.empty() && options_.bootstrap_servers.empty()) {
    return FailedPreconditionError(
        "{}: no voters are known. Format the directory with --standalone, or set "
        "controller.quorum.voters or controller.quorum.bootstrap.servers",
        log_.store().directory());
  }
  // No other node is known that could have a history.
  if (log_.repair().may_be_new() && log_.store().end_offset() == Offset(0) &&
      voters.IsOnlyVoter(member_.local()) && options_.bootstrap_servers.size() <= 1)
    DOHLE_RETURN_IF_ERROR(log_.repair().Finish());
  // The only voter will commit everything that is in its log, so it keeps the replayed state. On other nodes,
  // the tail of the log may be uncommitted. It is replayed again when the high watermark is known.
  if (!voters.IsOnlyVoter(member_.local()) || log_.repair().abstains()) {
    if (options_.transport == nullptr) {
      return InvalidArgumentError("a metadata quorum with several members requires a network transport");
    }
    images_.Rewind();
    images_.ResetBytesSinceSnapshot();
  }
  DOHLE_RETURN_IF_ERROR(member_.CreateRaft());
  OnStepped();
  return OkStatus();
}

void KraftLog::AddPublisher(MetadataPublisher* publisher) {
  DOHLE_CHECK(!started_);  // The publisher would miss the first image.
  publishers_.push_back(publisher);
}

void KraftLog::AddQuorumListener(QuorumListener* listener) {
  DOHLE_CHECK(!started_);
  notifier_.AddListener(listener);
}

env::Task<Status> KraftLog::Start() {
  DOHLE_CHECK(options_.executor != nullptr && options_.blocking_pool != nullptr);
  bool leads = false;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CHECK(!started_);
    started_ = true;
    const Status status = co_await member_.Step(raft::Started{kWaitForAllVotersMs});
    if (!status.ok()) co_return status;
    leads = member_.raft().is_leader();
  }
  member_.StartTimers();
  env::Spawn(*options_.executor, follower_.Run(member_.tasks().Take()));
  if (options_.config.metadata_max_idle_interval_ms > 0)
    env::Spawn(*options_.executor, NoOpLoop(member_.tasks().Take()));
  env::Spawn(*options_.executor, SnapshotLoop(member_.tasks().Take()));
  if (!options_.is_controller) env::Spawn(*options_.executor, ProgressLoop(member_.tasks().Take()));
  if (options_.is_controller) env::Spawn(*options_.executor, StallLoop(member_.tasks().Take()));
  if (!leads) co_return OkStatus();
  Decide nothing = [](const WriteContext&) { return EncodedRecords(); };
  const StatusOr<Offset> committed = co_await Write(std::move(nothing));
  if (!committed.ok()) co_return committed.status();
  co_await notifier_.WaitUntilNotified();
  co_return OkStatus();
}

env::Task<Status> KraftLog::WaitUntilCaughtUp() {
  CommitWaiters::Result result;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (member_.failed()) co_return CheckWritable();
    if (stopped_) co_return Cancelled();
    result = waiters_.AddCatchUp();
    waiters_.CheckCatchUps(member_.LeaderHighWatermark());
  }
  std::optional<Status> status = co_await result->WaitForever();
  co_return *std::move(status);
}

env::Task<Status> KraftLog::Stop() {
  stop_.Stop();
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (std::exchange(stopped_, true)) co_return OkStatus();
    waiters_.FailCatchUps(Cancelled());
  }
  // Writes that were accepted earlier get a chance to complete.
  co_await Drain();
  if (started_) co_await member_.Stop();
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    waiters_.FailWrites(CheckWritable());
  }
  co_await member_.tasks().WaitUntilIdle();
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (member_.failed()) co_return member_.failure();
  DOHLE_CO_RETURN_IF_ERROR(log_.store().log().Close());
  co_return co_await log_.Sync(log_.PlanProgress());
}

// The other voters may never respond, so the wait is unbounded only if this node is the only voter.
env::Task<void> KraftLog::Drain() {
  bool alone = false;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CHECK(stopped_ && drained_ == nullptr);
    if (drained()) co_return;
    alone = member_.raft().voters().IsOnlyVoter(member_.local());
    drained_ = std::make_shared<env::OneShot<bool>>();
  }
  (void)co_await drained_->WaitFor(alone ? absl::InfiniteDuration() : kDrainTimeout);
}

void KraftLog::NotifyIfDrained() {
  if (drained_ != nullptr && drained()) drained_->Set(true);
}

// ---- Events of the quorum

Status KraftLog::OnBecomeLeader(raft::Effects* effects) {
  DOHLE_CHECK(!waiters_.has_writes());  // The writes of an earlier epoch failed when it ended.
  DOHLE_CHECK(!own_epoch_start_.has_value());
  DOHLE_CHECK(log_.store().end_offset() > member_.raft().epoch_start_offset());  // LeaderChange comes first.
  DOHLE_RETURN_IF_ERROR(images_.ReplayToLogEnd());
  own_epoch_start_ = member_.raft().epoch_start_offset();
  if (images_.in_transaction()) {
    // The previous leader did not finish its transaction (KIP-866).
    kafka::AbortTransactionRecord abort;
    abort.reason = kafka::Text("Controller failover");
    DOHLE_RETURN_IF_ERROR(AppendRecords({kafka::EncodeMetadataRecord(std::move(abort), 0)}, effects));
  }
  StartSyncing();
  return OkStatus();
}

void KraftLog::OnLeaderChange(raft::KnownLeader leader, bool led) {
  DOHLE_CHECK(led || !waiters_.has_writes());  // Only a leader accepts writes.
  own_epoch_start_.reset();
  if (led) {
    images_.Rewind();
    waiters_.FailWrites(
        UnavailableError("this node is no longer the leader of the metadata quorum, so the change may or "
                         "may not have been committed"));
    NotifyIfDrained();
  }
  notifier_.Notify({leader.id, leader.epoch, std::move(leader.endpoints), /*is_local=*/false});
  StartPublishing();
}

void KraftLog::OnHighWatermark() {
  waiters_.OnCommitted(member_.raft().high_watermark());
  StartPublishing();
}

void KraftLog::OnControlAppended() {
  images_.ApplyAppendedControl(member_.raft().epoch(), WallTimeMs());
  StartSyncing();
}

void KraftLog::OnFailure(const Status& status) {
  if (CauseOf(status) != ErrorCause::kRestartForRecovery)
    log::Error(kLogModule, "The metadata log has failed and no longer accepts writes: {}", Message(status));
  OnStepped();
  waiters_.FailWrites(CheckWritable());
  waiters_.FailCatchUps(CheckWritable());
  NotifyIfDrained();
  if (options_.on_fatal) options_.on_fatal(status);
}

void KraftLog::OnStepped() {
  waiters_.CheckCatchUps(member_.LeaderHighWatermark());
  const raft::Raft& raft = member_.raft();
  const int64_t now_ms = member_.NowMs();
  const int64_t wall_ms = WallTimeMs();
  auto description = std::make_shared<QuorumDescription>();
  description->leader_id = raft.leader_id();
  description->leader_epoch = raft.epoch();
  description->high_watermark = raft.high_watermark();
  description->voters = raft.Voters(now_ms);
  description->observers = raft.Observers(now_ms);
  for (auto* replicas : {&description->voters, &description->observers}) {
    for (raft::ReplicaProgress& replica : *replicas) {
      if (replica.last_fetch_ms >= 0) replica.last_fetch_ms += wall_ms - now_ms;
      if (replica.last_caught_up_ms >= 0) replica.last_caught_up_ms += wall_ms - now_ms;
    }
  }
  description->voter_set = raft.voters();
  description->log_end_offset = log_.store().end_offset();
  description->log_end_epoch = log_.store().End().epoch;
  if (raft.election().voted) description->voted_id = raft.election().voted->id;
  description->commit_latency_avg_ms = waiters_.commit_latency().average_ms(wall_ms);
  description->commit_latency_max_ms = waiters_.commit_latency().max_ms(wall_ms);
  description->failed = member_.failed();
  description_.Set(std::move(description));
}

QuorumDescription KraftLog::Describe() const {
  QuorumDescription description = *description_.Current();
  // The leader is always caught up with itself.
  for (raft::ReplicaProgress& voter : description.voters) {
    if (voter.key.id == description.leader_id) voter.last_caught_up_ms = voter.last_fetch_ms = WallTimeMs();
  }
  return description;
}

// ---- Writing

Status KraftLog::CheckWritable() const {
  if (member_.failed()) {
    return UnavailableError("the metadata log failed: {}", Message(member_.failure()));
  }
  return stopped_ ? UnavailableError("the metadata log is stopped") : OkStatus();
}

env::Task<StatusOr<Offset>> KraftLog::Write(Decide decide) {
  CommitWaiters::Result result;
  Offset end;
  const env::MonotonicTime arrived = options_.clock->Now();
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    const env::MonotonicTime began = options_.clock->Now();
    options_.metrics.queue_time_us.Record(absl::ToInt64Microseconds(began - arrived));
    DOHLE_CO_RETURN_IF_ERROR(CheckWritable());
    if (!member_.raft().is_leader()) {
      co_return UnavailableError("this node is not the active controller");
    }
    DOHLE_CHECK(!images_.in_transaction());  // OnBecomeLeader() has aborted an inherited one.
    const WriteContext context{images_.image(), log_.store().end_offset(), member_.raft().epoch(),
                               WallTimeMs()};
    const EncodedRecords records = decide(context);
    if (!records.empty()) {
      raft::Effects effects;
      const auto append = [&] { return AppendRecords(records, &effects); };
      const Status appended = co_await log_.RunWrite(append);
      // The log is unchanged, and there may be space for the next write.
      if (IsTransientDiskError(appended)) {
        co_await StepDownIfOthersCanLead(appended);
        co_return UnavailableError("the metadata log cannot be written: {}", Message(appended));
      }
      if (!appended.ok()) {
        member_.Fail(appended);
        co_return CheckWritable();
      }
      if (!effects.empty()) (void)co_await member_.Perform(std::move(effects));
    }
    end = log_.store().end_offset();
    DOHLE_CHECK(end - context.next_offset == std::ssize(records));  // The callback may rely on these offsets.
    options_.metrics.processing_time_us.Record(absl::ToInt64Microseconds(options_.clock->Now() - began));
    if (waiters_.published_end() >= end) co_return end;
    result = waiters_.AddWrite(end, !records.empty());
    if (log_.store().unflushed()) StartSyncing();
  }
  const std::optional<Status> committed = co_await result->WaitForever();
  if (!committed->ok()) co_return *committed;
  co_return end;
}

Status KraftLog::AppendRecords(const EncodedRecords& records, raft::Effects* effects) {
  const int64_t now_ms = WallTimeMs();
  const bool idle = records.size() == 1 && records.front() == NoOp();
  DOHLE_ASSIGN_OR_RETURN(const uint64_t bytes, member_.AppendRecords(records, now_ms, idle, effects));
  last_append_ms_ = member_.NowMs();
  return images_.ApplyAppended(records, bytes, member_.raft().epoch(), now_ms);
}

// A leader with a full disk still answers fetches, so its followers would never start an election. It cannot
// change any metadata or fence any broker, however, so it has to step down on its own.
env::Task<void> KraftLog::StepDownIfOthersCanLead(const Status& cause) {
  if (IsTransientDiskError(cause)) member_.LogDiskFull(cause);
  // Voters that are caught up evidently have disk space. They must form a majority without this node, which
  // may be unable to store its vote.
  const int64_t now_ms = member_.NowMs();
  const int64_t recent_ms = std::max<int64_t>(now_ms - options_.timeouts.fetch_timeout_ms, 0);
  size_t others = 0;
  for (const raft::ReplicaProgress& voter : member_.raft().Voters(now_ms)) {
    if (voter.key.id != options_.node_id && voter.last_caught_up_ms >= recent_ms) ++others;
  }
  if (others < member_.raft().voters().majority()) co_return;
  log::Warning(kLogModule, "This node gives up the leadership of the metadata quorum: {}", Message(cause));
  (void)co_await member_.Step(raft::StepDown{});
}

void KraftLog::StartSyncing() {
  if (!std::exchange(syncing_, true)) env::Spawn(*options_.executor, SyncLoop(member_.tasks().Take()));
}

// The loop ends when all records are on disk, or when this node is no longer the leader.
env::Task<void> KraftLog::SyncLoop(Hold) {
  storage::Log& log = log_.store().log();
  for (;;) {
    StatusOr<QuorumLog::SyncPlan> plan;
    bool disk_full = false;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      DOHLE_CHECK(syncing_);
      if (!log_.store().unflushed() || member_.failed() || !member_.raft().is_leader()) {
        syncing_ = false;
        NotifyIfDrained();
        co_return;
      }
      plan = co_await log_.PlanSync();
      disk_full = IsTransientDiskError(plan.status()) && !stopped_;
      if (disk_full) co_await StepDownIfOthersCanLead(plan.status());
      // The update ends here, because records that are appended during the sync belong to the next round.
      if (plan.ok()) images_.Seal();
    }
    if (disk_full) {
      // The records are already appended. If this node remains the leader, they are committed once there is
      // space.
      (void)co_await stop_.SleepFor(kDiskFullRetryDelay);
      continue;
    }
    Status status = plan.status();
    if (status.ok()) status = co_await log_.Sync(*plan);
    // Only the sync of a directory fails temporarily, as for lack of file descriptors. It drops no records.
    if (plan.ok() && IsTransientDiskError(status)) {
      log::LimitedWarning(kLogModule, "The sync of the metadata log will be retried: {}", Message(status));
      const bool stopped = co_await stop_.SleepFor(kDiskFullRetryDelay);
      if (!stopped) continue;
    }
    bool publish = false;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      if (!status.ok()) {
        member_.Fail(status);
        continue;
      }
      log.MarkFlushed(plan->flush, WallTimeMs());
      // This task publishes what the sync committed before it starts the next sync.
      publish = !std::exchange(publishing_, true);
      (void)co_await member_.Step(raft::Flushed{log.recovery_point()});
    }
    if (publish) co_await PublishLoop(member_.tasks().Take());
  }
}

env::Task<void> KraftLog::NoOpLoop(Hold) {
  const int64_t interval_ms = options_.config.metadata_max_idle_interval_ms;
  while (!co_await stop_.SleepFor(absl::Milliseconds(interval_ms))) {
    if (!leader()->is_local) continue;
    Decide no_op = [this, interval_ms](const WriteContext& context) {
      // A NoOp record is only needed when the log is idle. Any other record also shows observers that the log
      // advances.
      const bool idle = member_.NowMs() - last_append_ms_ >= interval_ms;
      return idle && context.image.features.metadata_version() > 0 ? EncodedRecords{NoOp()}
                                                                   : EncodedRecords();
    };
    // The write fails if this node has lost the leadership in the meantime, which is harmless.
    (void)co_await Write(std::move(no_op));
  }
}

// Syncs the log and the committed offset of a node that is only a broker. A lost quorum may be recovered from this
// log, so a power cut must not take it back to replicas that have long been moved and deleted.
env::Task<void> KraftLog::ProgressLoop(Hold) {
  while (!co_await stop_.SleepFor(kBrokerProgressInterval)) {
    // An error has either failed the member, or the next round retries.
    (void)co_await follower_.Flush();
  }
}

// A leader whose sync or publisher never returns still answers fetches, but it completes no write.
env::Task<void> KraftLog::StallLoop(Hold) {
  Offset published = kNoOffset;
  int stalled_seconds = 0;
  while (!co_await stop_.SleepFor(absl::Seconds(1))) {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (!CheckWritable().ok()) co_return;
    const bool stalled = member_.raft().is_leader() && waiters_.published_end() == published &&
                         published < log_.store().end_offset();
    published = waiters_.published_end();
    stalled_seconds = stalled ? stalled_seconds + 1 : 0;
    if (stalled_seconds < kLeaderStallSeconds) continue;
    const Status cause = MakeStatus(StatusCode::kDeadlineExceeded,
                                    "it has applied no metadata for {} seconds", stalled_seconds);
    co_await StepDownIfOthersCanLead(cause);
  }
}

// ---- Publishing

void KraftLog::StartPublishing() {
  if (!started_ || std::exchange(publishing_, true)) return;
  env::Spawn(*options_.executor, PublishLoop(member_.tasks().Take()));
}

std::optional<MetadataUpdate> KraftLog::NextUpdate() {
  if (member_.failed()) return std::nullopt;
  StatusOr<std::optional<MetadataUpdate>> next = images_.Next(
      member_.raft().high_watermark(), member_.LeaderHighWatermark(), member_.raft().is_leader());
  if (next.ok()) return *std::move(next);
  if (IsTransientDiskError(next.status())) {
    // An older segment needs a file descriptor. The next rise of the high watermark repeats the attempt.
    log::LimitedWarning(kLogModule, "Cannot apply the metadata log yet: {}", Message(next.status()));
  } else {
    member_.Fail(next.status());
  }
  return std::nullopt;
}

// The loop ends when all committed records are published.
env::Task<void> KraftLog::PublishLoop(Hold) {
  for (;;) {
    std::optional<MetadataUpdate> update;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      DOHLE_CHECK(publishing_);
      update = NextUpdate();
      if (!update) {
        publishing_ = false;
        NotifyIfDrained();
        co_return;
      }
    }
    const Offset end = update->after->provenance.end_offset();
    cache_.Set(update->after);
    if (!update->changes.empty()) {
      for (MetadataPublisher* publisher : publishers_) co_await publisher->Publish(*update);
    }
    update.reset();
    std::vector<CommitWaiters::Result> complete;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      DOHLE_CHECK(end <= member_.raft().high_watermark());  // Only committed records are published.
      complete = waiters_.OnPublished(end);
      applied_offset_ = waiters_.published_end().value() - 1;
      waiters_.CheckCatchUps(member_.LeaderHighWatermark());
      if (own_epoch_start_ && waiters_.published_end() > *own_epoch_start_) {
        own_epoch_start_.reset();
        raft::KnownLeader self = member_.Leader();
        DOHLE_CHECK(self.id == options_.node_id || member_.failed());
        notifier_.Notify({self.id, self.epoch, std::move(self.endpoints), /*is_local=*/true});
      }
      if (SnapshotDue()) env::Spawn(*options_.executor, TakeSnapshotOrWarn(member_.tasks().Take()));
    }
    for (const CommitWaiters::Result& result : complete) result->Set(OkStatus());
    for (MetadataPublisher* publisher : publishers_) publisher->OnApplied();
  }
}

// ---- Snapshots

// This loop handles the time-based trigger. PublishLoop() checks the size-based trigger.
env::Task<void> KraftLog::SnapshotLoop(Hold) {
  while (!co_await stop_.SleepFor(kSnapshotCheckInterval)) {
    env::LaneGuard in_lane = co_await lane_.Enter();
    const bool due = SnapshotDue();
    in_lane.Leave();
    if (due) co_await TakeSnapshotOrWarn(member_.tasks().Take());
  }
}

env::Task<void> KraftLog::TakeSnapshotOrWarn(Hold) {
  const StatusOr<raft::OffsetAndEpoch> taken = co_await TakeSnapshot();
  if (taken.ok()) co_return;
  log::Warning(kLogModule, "Cannot write a metadata snapshot, so the metadata log keeps growing: {}",
               Message(taken.status()));
}

env::Task<StatusOr<raft::OffsetAndEpoch>> KraftLog::TakeSnapshot() {
  using Files = StatusOr<std::vector<SnapshotFile>>;
  ImagePtr image;
  ControlState control;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CO_RETURN_IF_ERROR(CheckWritable());
    if (snapshots_.in_progress()) co_return UnavailableError("another snapshot is being written");
    image = cache_.Current();
    if (waiters_.published_end() <= Offset(0) ||
        image->provenance.end_offset() < log_.store().StartOffset()) {
      co_return UnavailableError("nothing is committed yet");
    }
    control = log_.control().At(image->provenance.end_offset());
    snapshots_.Begin(WallTimeMs());
    images_.ResetBytesSinceSnapshot();
  }
  const raft::OffsetAndEpoch id{image->provenance.end_offset(), image->provenance.last_contained_epoch};
  absl::AnyInvocable<Files()> write = [file_system = options_.file_system,
                                       directory = log_.store().directory(), id, image, control,
                                       now_ms = WallTimeMs()]() -> Files {
    DOHLE_RETURN_IF_ERROR(WriteSnapshot(*file_system, directory, id, *image, control, now_ms));
    return ListSnapshots(*file_system, directory);
  };
  const Files files = co_await env::RunBlocking<Files>(*options_.blocking_pool, std::move(write));
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    snapshots_.End();
    NotifyIfDrained();
    if (!files.ok()) co_return files.status();
    const auto add = [&] { return log_.AddOwnSnapshot(id, *files, member_.raft().high_watermark()); };
    DOHLE_CO_RETURN_IF_ERROR(co_await log_.RunWrite(add));
  }
  log::Info(kLogModule, "Wrote a metadata snapshot up to offset {}.", id.offset.value());
  co_return id;
}

}  // namespace dohle::metadata
