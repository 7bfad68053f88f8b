#include "broker/metadata/kraft_log.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/blocking_pool.h"
#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/messages/no_op_record.h"

namespace dohle::metadata {
namespace {

constexpr std::string_view kModule = "metadata";

const std::string& NoOp() {
  static const std::string record = kafka::EncodeMetadataRecord(kafka::NoOpRecord(), 0);
  return record;
}
constexpr absl::Duration kDiskFullRetryDelay = absl::Seconds(1);
constexpr absl::Duration kDrainTimeout = absl::Milliseconds(300);

int64_t Us(absl::Duration duration) { return absl::ToInt64Microseconds(duration); }

}  // namespace

// ---- Methods that run inside the lane

Status KraftLog::CheckWritable() const {
  if (!failure_.ok())
    return MakeStatus(StatusCode::kUnavailable, "the metadata log failed: {}", Message(failure_));
  if (stopped_) return MakeStatus(StatusCode::kUnavailable, "the metadata log is stopped");
  return OkStatus();
}

// A leader with a full disk still answers fetches, so its followers would never start an election. It cannot
// change any metadata or fence any broker, however, so it has to step down on its own.
env::Task<void> KraftLog::StepDownIfOthersCanLead(const Status& cause) {
  member_.LogDiskFull(cause);
  // Voters that are caught up evidently have disk space. They must form a majority without this node, which
  // may be unable to store its vote.
  const int64_t now_ms = member_.NowMs();
  const int64_t lately_ms = std::max<int64_t>(now_ms - options_.timeouts.fetch_timeout_ms, 0);
  size_t others = 0;
  for (const raft::ReplicaProgress& voter : member_.raft().Voters(now_ms)) {
    if (voter.key.id != options_.node_id && voter.last_caught_up_ms >= lately_ms) ++others;
  }
  if (others < member_.raft().voters().majority()) co_return;
  raft::Effects effects = member_.Step(raft::StepDown{});
  (void)co_await member_.Perform(std::move(effects));
}

void KraftLog::OnFailure(const Status& status) {
  if (!failure_.ok()) return;
  failure_ = status;
  log::Error(kModule, "The metadata log has failed and no longer accepts writes: {}", Message(status));
  OnStepped();
  FailWaiters(MakeStatus(StatusCode::kUnavailable, "the metadata log failed: {}", Message(status)));
  for (CatchUp& waiting : std::exchange(catching_up_, {})) waiting.done->Set(CheckWritable());
  NotifyIfDrained();
  if (options_.on_fatal) options_.on_fatal(status);
}

Status KraftLog::AppendRecords(const EncodedRecords& records, raft::Effects* effects) {
  const int64_t now_ms = NowMs();
  const LeaderEpoch epoch = member_.raft().epoch();
  kafka::BatchOptions options;
  options.base_offset = log().log_end_offset();
  options.partition_leader_epoch = epoch;
  kafka::RecordBatchBuilder batch(options);
  for (const std::string& record : records) batch.Append(now_ms, std::nullopt, record);
  DOHLE_ASSIGN_OR_RETURN(std::string bytes, batch.Build());
  const bool idle = records.size() == 1 && records.front() == NoOp();
  DOHLE_ASSIGN_OR_RETURN(const uint64_t appended, member_.AppendAsLeader(std::move(bytes), effects, idle));
  last_append_ms_ = member_.NowMs();
  bytes_since_snapshot_ += appended;
  for (const std::string& record : records) DOHLE_RETURN_IF_ERROR(replay_.ApplyRecord(record));
  if (replay_.in_transaction()) {
    return MakeStatus(StatusCode::kInternal, "a write left its metadata transaction open");
  }
  replay_.Advance({log().log_end_offset() - 1, epoch, now_ms});
  return OkStatus();
}

std::shared_ptr<KraftLog::Done> KraftLog::WaitFor(Offset end_offset, bool appended) {
  auto done = std::make_shared<Done>();
  Waiter waiter{end_offset, done, std::nullopt};
  if (appended) waiter.appended_at = options_.clock->Now();
  waiters_.push_back(std::move(waiter));
  return done;
}

std::vector<std::shared_ptr<KraftLog::Done>> KraftLog::TakeWaiters(Offset end_offset) {
  std::vector<std::shared_ptr<Done>> ready;
  std::erase_if(waiters_, [&](Waiter& waiter) {
    if (waiter.end_offset > end_offset) return false;
    ready.push_back(std::move(waiter.done));
    return true;
  });
  return ready;
}

void KraftLog::FailWaiters(const Status& status) {
  for (const std::shared_ptr<Done>& done : TakeWaiters(Offset(INT64_MAX))) done->Set(status);
}

void KraftLog::RecordCommitLatency(Offset committed_end) {
  const env::MonotonicTime now = options_.clock->Now();
  for (Waiter& waiter : waiters_) {
    if (!waiter.appended_at || waiter.end_offset > committed_end) continue;
    commit_latency_.RecordSample(NowMs(), absl::ToDoubleMilliseconds(now - *waiter.appended_at));
    waiter.appended_at.reset();
  }
}

void KraftLog::StartSyncing() {
  if (std::exchange(syncing_, true)) return;
  env::Spawn(*options_.executor, SyncLoop(member_.tasks().Take()));
}

// ---- Writing

env::Task<StatusOr<Offset>> KraftLog::Write(Decide decide) {
  std::shared_ptr<Done> done;
  Offset end;
  const env::MonotonicTime arrived = options_.clock->Now();
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    const env::MonotonicTime began = options_.clock->Now();
    options_.metrics.queue_time_us.Record(Us(began - arrived));
    if (Status refusal = CheckWritable(); !refusal.ok()) co_return refusal;
    if (!member_.raft().is_leader())
      co_return MakeStatus(StatusCode::kUnavailable, "this node is not the active controller");
    const WriteContext context{replay_.image(), log().log_end_offset(), member_.raft().epoch(), NowMs()};
    const EncodedRecords records = decide(context);
    if (!records.empty()) {
      raft::Effects effects;
      const Status appended = AppendRecords(records, &effects);
      // The log is unchanged, and there may be space for the next write.
      if (IsTransientDiskError(appended)) {
        co_await StepDownIfOthersCanLead(appended);
        co_return MakeStatus(StatusCode::kUnavailable, "the metadata log cannot be written: {}",
                             Message(appended));
      }
      if (!appended.ok()) {
        member_.Fail(appended);
        co_return CheckWritable();
      }
      if (!effects.empty()) (void)co_await member_.Perform(std::move(effects));
    }
    end = log().log_end_offset();
    options_.metrics.processing_time_us.Record(Us(options_.clock->Now() - began));
    if (published_end_ >= end) co_return end;
    done = WaitFor(end, !records.empty());
    if (member_.store().unflushed()) StartSyncing();
  }
  std::optional<Status> committed = co_await done->WaitForever();
  if (!committed->ok()) co_return *committed;
  co_return end;
}

// Only one instance of this loop runs at a time. It ends when all records are on disk, or when this node is
// no longer the leader.
env::Task<void> KraftLog::SyncLoop(Hold) {
  for (;;) {
    storage::FlushPlan plan;
    Status status;
    bool no_room = false;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      if (!member_.store().unflushed() || !failure_.ok() || !member_.raft().is_leader()) {
        syncing_ = false;
        NotifyIfDrained();
        co_return;
      }
      StatusOr<storage::FlushPlan> planned = log().PlanFlush();
      status = planned.status();
      no_room = IsTransientDiskError(status) && !stopped_;
      if (no_room) co_await StepDownIfOthersCanLead(status);
      if (status.ok()) {
        plan = std::move(*planned);
        // The update ends here, because records that are appended during the sync belong to the next round.
        Seal();
      }
    }
    if (no_room) {
      // The records are already appended. If this node remains the leader, they are committed once there is
      // space.
      (void)co_await stop_.SleepFor(kDiskFullRetryDelay);
      continue;
    }
    if (status.ok() && !plan.files.empty()) {
      absl::AnyInvocable<Status()> sync = [this, plan] {
        return options_.metrics.flush_times.Measure([&plan] { return plan.Execute(); });
      };
      status = co_await env::RunBlocking<Status>(*options_.blocking_pool, std::move(sync));
    }
    bool publish = false;
    {
      const env::LaneGuard in_lane = co_await lane_.Enter();
      if (!status.ok()) {
        member_.Fail(status);
        continue;
      }
      log().MarkFlushed(plan, NowMs());
      // This task publishes what the sync committed before it starts the next sync.
      publish = !std::exchange(publishing_, true);
      (void)co_await member_.Perform(member_.Step(raft::Flushed{log().recovery_point()}));
    }
    if (publish) co_await PublishCommitted();
  }
}

// ---- Starting and stopping

env::Task<Status> KraftLog::Start() {
  bool leads = false;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    DOHLE_CHECK(!started_);
    started_ = true;
    const Status status = co_await member_.Start();
    if (!status.ok()) co_return status;
    leads = member_.raft().is_leader();
  }
  member_.StartTimers();
  env::Spawn(*options_.executor, follower_.Run(member_.tasks().Take()));
  if (options_.config.max_idle_interval_ms > 0)
    env::Spawn(*options_.executor, NoOpLoop(member_.tasks().Take()));
  env::Spawn(*options_.executor, SnapshotLoop(member_.tasks().Take()));
  if (!leads) co_return OkStatus();
  Decide nothing = [](const WriteContext&) { return EncodedRecords(); };
  const StatusOr<Offset> committed = co_await Write(std::move(nothing));
  if (!committed.ok()) co_return committed.status();
  co_await WaitUntilListenersNotified();
  co_return OkStatus();
}

env::Task<Status> KraftLog::Stop() {
  stop_.Stop();
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (stopped_) co_return OkStatus();
    stopped_ = true;
    for (CatchUp& waiting : std::exchange(catching_up_, {}))
      waiting.done->Set(MakeStatus(StatusCode::kCancelled, "the metadata log is stopped"));
  }
  // Writes that were accepted earlier get a chance to complete.
  (void)co_await Drain();
  if (started_) co_await member_.Stop();
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    FailWaiters(CheckWritable());
  }
  co_await member_.tasks().WaitUntilIdle();
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (!failure_.ok()) co_return failure_;
  const Status closed = log().Close();
  if (closed.ok()) co_await member_.RecordCommittedOffset();
  co_return closed;
}

// The other voters may never respond, so the wait is unbounded only if this node is the only voter.
env::Task<bool> KraftLog::Drain() {
  std::shared_ptr<env::OneShot<bool>> drained;
  bool alone = false;
  {
    const env::LaneGuard in_lane = co_await lane_.Enter();
    if (waiters_.empty() && !syncing_ && !publishing_ && !taking_snapshot_) co_return true;
    alone = member_.raft().voters().IsOnlyVoter(member_.local());
    drained = drained_ = std::make_shared<env::OneShot<bool>>();
  }
  const auto in_time = co_await drained->WaitFor(alone ? absl::InfiniteDuration() : kDrainTimeout);
  co_return in_time.has_value();
}

void KraftLog::NotifyIfDrained() {
  if (drained_ != nullptr && waiters_.empty() && !syncing_ && !publishing_ && !taking_snapshot_)
    drained_->Set(true);
}

env::Task<void> KraftLog::NoOpLoop(Hold) {
  const absl::Duration interval = absl::Milliseconds(options_.config.max_idle_interval_ms);
  while (!co_await stop_.SleepFor(interval)) {
    if (!leader()->is_local) continue;
    Decide no_op = [this](const WriteContext& context) {
      EncodedRecords records;
      // A NoOp record is only needed when the log is idle. Any other record also shows observers that the log
      // advances.
      if (member_.NowMs() - last_append_ms_ >= options_.config.max_idle_interval_ms &&
          context.image.features.metadata_version() > 0) {
        records.push_back(NoOp());
      }
      return records;
    };
    // The write fails if this node has lost the leadership in the meantime, which is harmless.
    (void)co_await Write(std::move(no_op));
  }
}

}  // namespace dohle::metadata
