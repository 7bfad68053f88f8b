#include "broker/replica/repair/replica_rebuilder.h"

#include "broker/storage/repair/segment_repair.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

constexpr uint64_t kRebuildStepBytes = 1 << 20;
constexpr Backoff kRebuildBackoff{absl::Milliseconds(200), absl::Seconds(8)};
// A leader verifies its batches if a reader requests them repeatedly (see DamageTracker::RecordFetch()).
constexpr int kMaxRebuildReads = 3;
constexpr absl::Duration kRebuildReadInterval = absl::Milliseconds(250);
// If the next leader needs a rebuild too, the growing delay lets one of the two finish.
constexpr Backoff kRebuildHandoverBackoff{absl::Seconds(10), absl::Hours(24)};
constexpr absl::Duration kRebuildHandoverPollInterval = absl::Milliseconds(25);
constexpr int kMaxRebuildHandoverPolls = 40;
// The wait for an intact leader must end, because all in-sync replicas may need a rebuild.
constexpr int kMaxWaitsForIntactLeader = 8;

Status RebuildStopped() { return MakeStatus(StatusCode::kCancelled, "the broker is stopping"); }

}  // namespace

env::Task<void> ReplicaRebuilder::RebuildAll() {
  std::erase_if(progress_, [](const auto& entry) {
    const std::shared_ptr<Partition> partition = entry.first.lock();
    return partition == nullptr || !partition->local_log().needs_rebuild();
  });
  const auto has_work = [](const Partition& partition) { return partition.local_log().needs_rebuild(); };
  const std::vector<std::shared_ptr<Partition>> partitions = partitions_.Filter(has_work);
  for (const auto& partition : partitions) {
    if (stop_.stopped()) co_return;
    Progress& progress = progress_[partition];
    if (env_.clock.Now() < progress.retry_at) continue;
    const Status rebuilt = co_await Rebuild(*partition, progress);
    if (rebuilt.ok() || absl::IsCancelled(rebuilt)) continue;
    if (absl::IsAborted(rebuilt)) progress.pass.reset();
    progress.retry_at = env_.clock.Now() + kRebuildBackoff.Delay(progress.failures++);
    log::LimitedWarning("replica", "The rebuild of {} will be retried: {}", ToString(partition->name()),
                        Message(rebuilt));
  }
}

env::Task<Status> ReplicaRebuilder::Rebuild(Partition& partition, Progress& progress) {
  LeaderEpoch leads_in = kNoLeaderEpoch;
  auto plan = [&](const ReplicaAccess& replica) {
    if (partition.role().leads()) leads_in = replica.leadership.leader_epoch;
    return Plan(partition, progress);
  };
  DOHLE_CO_RETURN_IF_ERROR(co_await partition.Inspect(plan));
  if (leads_in != kNoLeaderEpoch) co_await HandOver(partition, progress, leads_in);
  if (!progress.pass) co_return OkStatus();
  Pass& pass = *progress.pass;
  if (!pass.checkpointed) {
    // The next start must not mistake the new gaps for lost records.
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
  if (partition.role().leads() && progress.replayed_in != leadership.leader_epoch) {
    // The transaction indexes of an interrupted pass still describe the old segments.
    DOHLE_RETURN_IF_ERROR(log.RebuildProducers(env_.clock.WallTimeMs()));
    progress.replayed_in = leadership.leader_epoch;
  }
  if (!partition.role().follows(leadership.leader_epoch)) return OkStatus();
  const storage::SegmentList& segments = log.segments();
  Offset end = std::min(log.compaction().removed_end, log.log_end_offset());
  if (end > log.local_start_offset()) {
    if (end > segments.active().base_offset()) DOHLE_RETURN_IF_ERROR(log.Roll(env_.clock.WallTimeMs()));
    end = segments.EndOf(segments.IndexOf(end - 1), log.log_end_offset());
  }
  progress.pass = Pass{leadership.leader,        leadership.leader_epoch, log.local_start_offset(),   end,
                       partition.directory_id(), segments.generation(),   log.compaction().generation};
  const auto may_take_over = [&](NodeId id) {
    return id != leadership.leader && id != partition.role().node_id();
  };
  progress.pass->awaits_intact_leader = progress.failures < kMaxWaitsForIntactLeader &&
                                        std::ranges::any_of(leadership.in_sync_replicas, may_take_over);
  partition.HoldTombstones();
  log::Info(
      "replica",
      "Rebuilding {} below offset {} from leader {}, because this replica may have missed tombstones or "
      "transaction markers.",
      ToString(partition.name()), end.value(), leadership.leader.value());
  return OkStatus();
}

env::Task<void> ReplicaRebuilder::HandOver(Partition& partition, Progress& progress,
                                           LeaderEpoch leader_epoch) {
  // Consumers wait for the handover, so the delay grows only while another replica reads this log to catch up. That
  // replica gets the initial delay to begin.
  const int64_t recently_ms = partition.role().context().NowMs() - kRebuildHandoverBackoff.DelayMs(0);
  if (progress.handovers > 1 && !partition.local_log().HoldsTombstones(recently_ms)) {
    const absl::Duration growth =
        kRebuildHandoverBackoff.Delay(progress.handovers - 1) - kRebuildHandoverBackoff.initial;
    if (env_.clock.Now() + growth < progress.hand_over_at) co_return;
    progress.handovers = 0;
    progress.hand_over_at = env_.clock.Now();
  } else if (env_.clock.Now() < progress.hand_over_at) {
    co_return;
  }
  int polls = 0;
  for (; polls < kMaxRebuildHandoverPolls && !stop_.stopped(); ++polls) {
    const bool in_progress = co_await partition.TryHandOver(leader_epoch, Offset(INT64_MAX));
    if (!in_progress) break;
    co_await stop_.SleepFor(kRebuildHandoverPollInterval);
  }
  co_await partition.EndHandover();
  if (polls > 0)
    progress.hand_over_at = env_.clock.Now() + kRebuildHandoverBackoff.Delay(progress.handovers++);
}

Status ReplicaRebuilder::CheckUnchanged(Partition& partition, const Pass& pass) {
  if (!partition.role().follows(pass.leader_epoch))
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
    // The leader serves only committed records.
    if (pass.end > replica.high_watermark)
      return UnavailableError("the records below offset {} are not committed yet", pass.end.value());
    DOHLE_ASSIGN_OR_RETURN(
        copy, storage::SegmentRepair::StartReplacement(replica.log, pass.next, env_.clock.WallTimeMs()));
    return OkStatus();
  };
  Status status = co_await partition.Inspect(start);
  if (copy == nullptr) co_return status;
  while (status.ok() && !copy->done()) {
    status = co_await OnIoThread(env_.blocking_pool, [&copy] { return copy->Step(kRebuildStepBytes); });
    if (status.ok() && copy->needed_offset()) status = co_await Download(partition, pass, reader, *copy);
  }
  auto install = [&](const ReplicaAccess& replica) -> Status {
    // The partition must see a device failure, so that it takes the log directory offline.
    DOHLE_RETURN_IF_ERROR(status);
    DOHLE_RETURN_IF_ERROR(CheckUnchanged(partition, pass));
    // The segment has an offset at or above the log start offset, which only the leader could provide.
    DOHLE_CHECK(pass.source.has_value());
    storage::CompactionState state = replica.log.compaction();
    DOHLE_CHECK(state.needs_rebuild);
    state.removed_end = std::max(state.removed_end, pass.source->removed_end);
    state.needs_recompaction = true;  // The leader may have compacted less than this replica.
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
  // This pauses the compaction of this replica for as long as the pass advances.
  if (offset > pass.reached) partition.HoldTombstones();
  pass.reached = std::max(pass.reached, offset);
  for (int reads = 0; reads < kMaxRebuildReads; ++reads) {
    if (reads > 0) co_await stop_.SleepFor(kRebuildReadInterval);
    if (stop_.stopped()) co_return RebuildStopped();
    const StatusOr<std::string> batches =
        co_await reader.ReadFromLeader(pass.leader, pass.leader_epoch, key, offset);
    if (!batches.ok()) co_return batches.status();
    if (pass.awaits_intact_leader && reader.last_compaction().needs_rebuild)
      co_return MakeStatus(StatusCode::kAborted, "the leader needs a rebuild too");
    if (!pass.source) pass.source = reader.last_compaction();
    if (pass.source->generation != reader.last_compaction().generation)
      co_return MakeStatus(StatusCode::kAborted, "the leader has removed further tombstones or markers");
    DOHLE_CO_RETURN_IF_ERROR(
        partition.local_log().ClaimSpace(storage::SpaceUse::kCompaction, batches->size()));
    const StatusOr<bool> accepted =
        co_await OnIoThread(env_.blocking_pool, [&] { return copy.Offer(*batches); });
    if (!accepted.ok() || *accepted) co_return accepted.status();
  }
  co_return UnavailableError("the batch of leader {} at offset {} is damaged", pass.leader.value(),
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
