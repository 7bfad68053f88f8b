#include "broker/replica/repair/replica_rebuilder.h"

#include "broker/replica/partition/archive_leader.h"
#include "broker/storage/repair/segment_repair.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

constexpr uint64_t kRebuildStepBytes = 1 << 20;
constexpr Backoff kRebuildBackoff{absl::Milliseconds(200), absl::Seconds(8)};
// If the source returns a damaged batch, the read is repeated. Repeated fetches of one offset make the source
// verify its batches (see DamageTracker::RecordFetch()).
constexpr int kMaxRebuildReads = 3;
constexpr absl::Duration kRebuildReadInterval = absl::Milliseconds(250);
constexpr absl::Duration kRebuildHandoverPollInterval = absl::Milliseconds(25);
constexpr int kMaxRebuildHandoverPolls = 40;
// A leader tries each in-sync follower this often before it concludes that it has no source. A single attempt
// can fail merely because the follower's high watermark lags.
constexpr size_t kRebuildAttemptsPerFollower = 3;

Status RebuildStopped() { return MakeStatus(StatusCode::kCancelled, "the broker is stopping"); }

}  // namespace

env::Task<void> ReplicaRebuilder::StartRebuilds() {
  std::erase_if(progress_, [](const auto& entry) {
    const std::shared_ptr<Partition> partition = entry.first.lock();
    return !entry.second.running && (partition == nullptr || !partition->local_log().needs_rebuild());
  });
  const auto has_work = [](const Partition& partition) { return partition.local_log().needs_rebuild(); };
  const std::vector<std::shared_ptr<Partition>> partitions = partitions_.Filter(has_work);
  std::vector<std::shared_ptr<Partition>> queue;
  size_t leaders = 0;
  for (const auto& partition : partitions) {
    env::LaneGuard in_lane = co_await partition->local_log().EnterLane();
    const ReplicaRole& role = partition->role();
    const LeaderEpoch epoch = role.leadership().leader_epoch;
    const bool in_sync = Contains(role.leadership().in_sync_replicas, role.node_id());
    if (role.leads()) ++leaders;
    in_lane.Leave();
    Progress& progress = progress_[partition];
    if (progress.running) continue;
    if (std::exchange(progress.seen_epoch, epoch) != epoch) progress.retry_at = env::MonotonicTime();
    if (in_sync) {
      env::Spawn(*env::Executor::Current(), RebuildInTurn({partition}, /*is_queue=*/false, tasks_.Take()));
    } else {
      queue.push_back(partition);
    }
  }
  withholding_leaders_ = leaders;
  if (!queue.empty() && !std::exchange(queue_running_, true))
    env::Spawn(*env::Executor::Current(), RebuildInTurn(std::move(queue), /*is_queue=*/true, tasks_.Take()));
}

env::Task<void> ReplicaRebuilder::RebuildInTurn(std::vector<std::shared_ptr<Partition>> partitions,
                                                bool is_queue, env::RunningTasks::Hold) {
  for (const auto& partition : partitions) {
    if (stop_.stopped() || !partition->local_log().needs_rebuild()) continue;
    Progress& progress = progress_[partition];
    if (progress.running || env_.clock.Now() < progress.retry_at) continue;
    progress.running = true;
    const Status rebuilt = co_await Rebuild(*partition, progress);
    progress.running = false;
    if (rebuilt.ok() || absl::IsCancelled(rebuilt)) continue;
    // The pass starts again if it has become invalid. A leader always starts again, so that its next attempt
    // uses another follower.
    if (absl::IsAborted(rebuilt) || partition->has_followers()) progress.pass.reset();
    progress.retry_at = env_.clock.Now() + kRebuildBackoff.Delay(progress.failures++);
    log::LimitedWarning("replica", "The rebuild of {} will be retried: {}", ToString(partition->name()),
                        Message(rebuilt));
  }
  if (is_queue) queue_running_ = false;
}

env::Task<Status> ReplicaRebuilder::Rebuild(Partition& partition, Progress& progress) {
  if (!progress.handed_over) co_await HandOver(partition, progress);
  auto plan = [&](const ReplicaAccess&) { return Plan(partition, progress); };
  DOHLE_CO_RETURN_IF_ERROR(co_await partition.Inspect(plan));
  if (!progress.pass) co_return OkStatus();
  Pass& pass = *progress.pass;
  if (!pass.checkpointed) {
    // The rebuild creates gaps in the log. The log is flushed and checkpointed first, so that the broker does
    // not mistake those gaps for lost records after a restart.
    DOHLE_CO_RETURN_IF_ERROR(co_await partition.flusher().Flush(env_.clock.WallTimeMs()));
    DOHLE_CO_RETURN_IF_ERROR(co_await write_checkpoints_(partition.directory_id()));
    pass.checkpointed = true;
  }
  const std::unique_ptr<PeerReader> reader = make_reader_();
  while (pass.next < pass.end) DOHLE_CO_RETURN_IF_ERROR(co_await ReplaceSegment(partition, pass, *reader));
  auto finish = [&](const ReplicaAccess&) { return Finish(partition, pass); };
  DOHLE_CO_RETURN_IF_ERROR(co_await partition.Inspect(finish));
  progress = Progress();
  co_return OkStatus();
}

Status ReplicaRebuilder::Plan(Partition& partition, Progress& progress) {
  if (progress.pass && CheckUnchanged(partition, *progress.pass).ok()) return OkStatus();
  progress.pass.reset();
  storage::Log& log = partition.local_log().log();
  const Leadership& leadership = partition.role().leadership();
  NodeId peer = leadership.leader;
  if (partition.role().leads()) {
    DOHLE_ASSIGN_OR_RETURN(peer, PlanAsLeader(partition, progress));
  }
  if (peer == kNoNode || peer == kArchiveLeader) return OkStatus();
  const storage::SegmentList& segments = log.segments();
  Offset end = std::min(log.compaction().removed_end, log.log_end_offset());
  if (end > log.local_start_offset()) {
    if (end > segments.active().base_offset()) DOHLE_RETURN_IF_ERROR(log.Roll(env_.clock.WallTimeMs()));
    end = segments.EndOf(segments.IndexOf(end - 1), log.log_end_offset());
  }
  progress.pass = Pass{peer,
                       leadership.leader_epoch,
                       log.local_start_offset(),
                       end,
                       partition.directory_id(),
                       segments.generation(),
                       log.compaction().generation};
  partition.HoldTombstones();
  log::Info(
      "replica",
      "Rebuilding {} below offset {} from broker {}, because this replica may have missed tombstones or "
      "transaction markers.",
      ToString(partition.name()), end.value(), peer.value());
  return OkStatus();
}

StatusOr<NodeId> ReplicaRebuilder::PlanAsLeader(Partition& partition, Progress& progress) {
  const ReplicaRole& role = partition.role();
  storage::Log& log = partition.local_log().log();
  if (role.deposed()) return kNoNode;
  if (progress.replayed_in != role.leadership().leader_epoch) {
    // An interrupted rebuild leaves transaction indexes that still describe the old segments. A new leader
    // derives them and its producer state again.
    DOHLE_RETURN_IF_ERROR(log.RebuildProducers(env_.clock.WallTimeMs()));
    progress.replayed_in = role.leadership().leader_epoch;
    progress.failures = 0;
  }
  // If retention has deleted all records that needed the rebuild, no source is needed. Returning this
  // broker's own id leads to a pass that replaces no segment.
  if (!log.compaction().Withholds(log.local_start_offset())) return role.node_id();
  std::vector<NodeId> followers = role.leadership().in_sync_replicas;
  std::erase(followers, role.node_id());
  const auto failures = static_cast<size_t>(progress.failures);
  const bool lacks_source = failures >= kRebuildAttemptsPerFollower * followers.size();
  storage::CompactionState state = log.compaction();
  if (role.elected_outdated() || (lacks_source && log.config().unclean_leader_election_enable)) {
    state.needs_rebuild = false;
    DOHLE_RETURN_IF_ERROR(log.StoreCompaction(state));
    partition.local_log().MarkChanged();
    log::Warning(
        "replica",
        "Serving {} without a rebuild, because its election was unclean or the topic allows that. Deleted "
        "or aborted records below offset {} may have returned.",
        ToString(partition.name()), state.removed_end.value());
    return kNoNode;
  }
  if (lacks_source) {
    log::LimitedWarning(
        "replica",
        "The records of {} below offset {} are withheld, because a repair may have brought back deleted ones "
        "and "
        "no intact replica is in sync. Start the other replicas. If none of them catches up, set "
        "unclean.leader.election.enable=true on the topic to serve the records anyway.",
        ToString(partition.name()), state.removed_end.value());
  }
  if (followers.empty()) return UnavailableError("no other replica is in sync");
  return followers[failures % followers.size()];
}

env::Task<void> ReplicaRebuilder::HandOver(Partition& partition, Progress& progress) {
  if (!partition.has_followers()) co_return;
  env::LaneGuard in_lane = co_await partition.local_log().EnterLane();
  const LeaderEpoch leader_epoch = partition.role().leadership().leader_epoch;
  const bool keeps_log = partition.role().elected_outdated();
  in_lane.Leave();
  if (keeps_log) co_return;
  for (int poll = 0; poll < kMaxRebuildHandoverPolls && !stop_.stopped(); ++poll) {
    const bool in_progress = co_await partition.TryHandOver(leader_epoch, Offset(INT64_MAX));
    if (!in_progress) break;
    progress.handed_over = true;
    co_await stop_.SleepFor(kRebuildHandoverPollInterval);
  }
  co_await partition.EndHandover();
}

Status ReplicaRebuilder::CheckUnchanged(Partition& partition, const Pass& pass) {
  if (partition.role().leadership().leader_epoch != pass.leader_epoch)
    return MakeStatus(StatusCode::kAborted, "the leader has changed");
  const storage::Log& log = partition.local_log().log();
  if (partition.directory_id() != pass.directory || log.segments().generation() != pass.log_generation ||
      log.compaction().generation != pass.compaction_generation)
    return MakeStatus(StatusCode::kAborted, "the log was moved, truncated, repaired or compacted");
  return OkStatus();
}

env::Task<Status> ReplicaRebuilder::ReplaceSegment(Partition& partition, Pass& pass, PeerReader& reader) {
  std::unique_ptr<storage::SegmentRepair> copy;
  auto start = [&](const ReplicaAccess& replica) -> Status {
    DOHLE_RETURN_IF_ERROR(CheckUnchanged(partition, pass));
    pass.next = std::max(pass.next, replica.log.local_start_offset());
    if (pass.next >= pass.end) return OkStatus();
    // The peer serves only committed records.
    if (pass.end > replica.high_watermark)
      return UnavailableError("the records below offset {} are not committed yet", pass.end.value());
    DOHLE_ASSIGN_OR_RETURN(
        copy, storage::SegmentRepair::StartReplacement(replica.log, pass.next, env_.clock.WallTimeMs()));
    return OkStatus();
  };
  Status status = co_await partition.Inspect(start);
  if (copy == nullptr) co_return status;
  PacedWriter writer(partition.local_log().pacer());
  while (status.ok() && !copy->done()) {
    status = co_await OnIoThread(env_.blocking_pool, [&copy] { return copy->Step(kRebuildStepBytes); });
    if (status.ok() && copy->needed_offset()) status = co_await Download(partition, pass, reader, *copy);
    if (status.ok()) co_await writer.Pace(copy->output());
  }
  auto install = [&](const ReplicaAccess& replica) -> Status {
    // The error of the copy is returned through Inspect(), so that the partition takes the log directory
    // offline after a device failure.
    DOHLE_RETURN_IF_ERROR(status);
    DOHLE_RETURN_IF_ERROR(CheckUnchanged(partition, pass));
    // The segment has at least one offset at or above the log start offset, so the copy has read from the
    // peer, which has set `pass.source`.
    DOHLE_CHECK(pass.source.has_value());
    storage::CompactionState state = replica.log.compaction();
    DOHLE_CHECK(state.needs_rebuild);
    state.removed_end = std::max(state.removed_end, pass.source->removed_end);
    state.needs_recompaction = true;  // The peer may have compacted less than this replica.
    if (state != replica.log.compaction()) DOHLE_RETURN_IF_ERROR(replica.log.StoreCompaction(state));
    partition.future_replica().InvalidateFrom(Offset(0));
    partition.local_log().MarkChanged();
    DOHLE_RETURN_IF_ERROR(copy->Install(replica.log));
    pass.log_generation = replica.log.segments().generation();
    pass.next = copy->end_offset();
    return OkStatus();
  };
  const Status installed = co_await partition.Inspect(install);
  // The destructor removes the files of a copy that was not installed.
  co_await OnIoThread(env_.blocking_pool, [&copy] { copy.reset(); });
  co_return installed;
}

env::Task<Status> ReplicaRebuilder::Download(Partition& partition, Pass& pass, PeerReader& reader,
                                             storage::SegmentRepair& copy) {
  const TopicIdPartition key{partition.topic_id(), partition.name().partition};
  const Offset offset = *copy.needed_offset();
  // Each time that the rebuild reaches a new offset, it extends the hold on the tombstones. This replica is
  // therefore not compacted for as long as the rebuild makes progress.
  if (offset > pass.reached) partition.HoldTombstones();
  pass.reached = std::max(pass.reached, offset);
  for (int reads = 0; reads < kMaxRebuildReads; ++reads) {
    if (reads > 0) co_await stop_.SleepFor(kRebuildReadInterval);
    if (stop_.stopped()) co_return RebuildStopped();
    const StatusOr<std::string> batches =
        co_await reader.ReadFromLeader(pass.peer, pass.leader_epoch, key, offset);
    if (!batches.ok()) co_return batches.status();
    if (reader.last_compaction().needs_rebuild)
      co_return MakeStatus(StatusCode::kAborted, "broker {} needs a rebuild too", pass.peer.value());
    if (!pass.source) pass.source = reader.last_compaction();
    if (pass.source->generation != reader.last_compaction().generation)
      co_return MakeStatus(StatusCode::kAborted, "the source has removed further tombstones or markers");
    DOHLE_CO_RETURN_IF_ERROR(
        partition.local_log().ClaimSpace(storage::SpaceUse::kCompaction, batches->size()));
    const StatusOr<bool> accepted =
        co_await OnIoThread(env_.blocking_pool, [&] { return copy.Offer(*batches); });
    if (!accepted.ok() || *accepted) co_return accepted.status();
  }
  co_return UnavailableError("the batch of broker {} at offset {} is damaged", pass.peer.value(),
                             offset.value());
}

Status ReplicaRebuilder::Finish(Partition& partition, const Pass& pass) {
  DOHLE_RETURN_IF_ERROR(CheckUnchanged(partition, pass));
  LocalLog& local = partition.local_log();
  storage::Log& log = local.log();
  DOHLE_RETURN_IF_ERROR(log.RebuildProducers(env_.clock.WallTimeMs()));
  local.PublishProducerCount();
  local.MarkChanged();
  storage::CompactionState state = log.compaction();
  state.needs_rebuild = false;
  DOHLE_RETURN_IF_ERROR(log.StoreCompaction(state));
  if (pass.source && pass.end == log.log_end_offset())
    partition.follower().copy_source().OnRebuilt({pass.leader_epoch, pass.source->generation});
  log::Info("replica", "Rebuilt {} below offset {}.", ToString(partition.name()), pass.end.value());
  return OkStatus();
}

}  // namespace dohle::replica
