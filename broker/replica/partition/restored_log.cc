#include "broker/replica/partition/restored_log.h"

#include "lib/env/sleep.h"

namespace dohle::replica {

Status RestoredLog::CheckRole() const {
  const ReplicaRole& role = partition_.role();
  const LocalLog& local = partition_.local_log();
  const bool leads = role.leads() && !role.deposed() && role.leadership().leader_epoch == leader_epoch_;
  return leads && local.log().config().copied() ? OkStatus() : local.NotLeaderError();
}

env::Task<StatusOr<RestoredLog::State>> RestoredLog::Observe() {
  LocalLog& local = partition_.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckRole());
  const Offset end = local.log().log_end_offset();
  State state{end,
              local.log().log_start_offset(),
              local.high_watermark(),
              local.log().latest_epoch(),
              local.high_watermark() == end,
              {}};
  if (local.log().first_unstable_offset()) state.open_transactions = local.log().DescribeProducers();
  std::erase_if(state.open_transactions,
                [](const auto& producer) { return producer.current_transaction_first_offset == kNoOffset; });
  // The high watermark alone does not prove that the followers have caught up, because Restart() moves it
  // without them.
  if (LeaderState* leader = partition_.role().leader_state(); leader != nullptr && end > Offset(0)) {
    const Replication& replication = leader->replication();
    state.replicated =
        state.replicated && replication.EnoughInSync(leader->View()) &&
        replication.ReadReplicas(end, leader->View()).size() >= replication.in_sync_replicas().size();
  }
  co_return state;
}

env::Task<Status> RestoredLog::Restart(const storage::RemotePrefix& prefix) {
  LocalLog& local = partition_.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckRole());
  Status restarted = co_await OnIoThread(local.pool(), [&] { return local.log().RestartAfter(prefix); });
  if (!restarted.ok()) local.ReportFailure("restore", restarted);
  // Consumers and followers ask a mirror where its current leader epoch begins, so the emptied log needs that
  // entry again.
  if (local.log().config().mirrored())
    restarted.Update(local.log().AssignEpochStart(leader_epoch_, local.log().log_end_offset()));
  partition_.future_replica().InvalidateFrom(Offset(0));
  local.OnTruncation();
  // The waiting fetches of the followers are now out of range.
  Notifications notifications;
  partition_.role().FailAllWaiters(notifications);
  LeaveAndNotify(in_lane, std::move(notifications));
  co_return restarted;
}

env::Task<Status> RestoredLog::Append(std::string_view batches, Offset start_offset, int64_t now_ms,
                                      std::optional<storage::SpaceUse> use) {
  LocalLog& local = partition_.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckRole());
  storage::Log& log = local.log();
  const auto append = [&](bool may_block) -> StatusOr<storage::AppendResult> {
    if (!may_block && !(log.config().mirrored() && log.has_files())) return absl::UnavailableError("");
    DOHLE_RETURN_IF_ERROR(log.CreateFiles());
    // If the topic is tiered and has segments that still await their upload, the copy stops well before the
    // disk is full. The uploads will free space, and the remaining space is left to the producers of other
    // topics.
    const Offset stable = log.segments().at(log.segments().IndexOf(local.LastStableOffset())).base_offset();
    const bool uploads = log.config().uploads();
    const bool has_backlog = uploads && std::max(log.archived_end(), log.local_start_offset()) < stable;
    if (!use) use = has_backlog ? storage::SpaceUse::kRecall : storage::SpaceUse::kNewRecords;
    const Status claimed = batches.empty() ? OkStatus() : local.ClaimSpace(*use, batches.size());
    if (claimed.ok()) return log.AppendReplicated(batches, now_ms, may_block);
    if (!may_block) return absl::UnavailableError("");
    // The disk is full. A mirror can free space only by raising its log start offset, so it adopts the new
    // one although nothing was appended.
    if (log.config().mirrored())
      DOHLE_RETURN_IF_ERROR(log.AdvanceLogStartOffset(std::min(start_offset, local.high_watermark())));
    if (uploads && !has_backlog) DOHLE_RETURN_IF_ERROR(log.MaybeRoll(now_ms, /*force=*/true));
    return claimed;
  };
  StatusOr<storage::AppendResult> appended = local.TryAppend(batches.size(), append);
  if (absl::IsUnavailable(appended.status())) appended = co_await local.AppendOnIoThread(append);
  if (!appended.ok()) {
    if (!absl::IsResourceExhausted(appended.status())) local.ReportFailure("restore", appended.status());
    co_return appended.status();
  }
  const Offset end = log.log_end_offset();
  Status started = co_await local.AdvanceLogStartOffset(start_offset);
  const absl::Duration pause = local.PaceAppend(WritePriority::kBackground);
  local.OnAppend(appended->bytes, now_ms);
  Notifications notifications;
  if (LeaderState* leader = partition_.role().leader_state()) leader->OnAppend(*appended, notifications);
  if (appended->bytes > 0 && !appended->flush_due) partition_.role().UpdateDurableEnd(end, notifications);
  LeaveAndNotify(in_lane, std::move(notifications));
  if (pause > absl::ZeroDuration()) co_await env::Sleep(pause);
  if (!started.ok() || !appended->flush_due) co_return started;
  co_return co_await partition_.flusher().FlushTo(end, now_ms);
}

}  // namespace dohle::replica
