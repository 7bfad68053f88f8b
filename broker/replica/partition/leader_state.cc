#include "broker/replica/partition/leader_state.h"

#include "lib/base/log.h"

namespace dohle::replica {

LeaderView LeaderState::View() const {
  const storage::Log& log = local_.log();
  DOHLE_CHECK(local_.high_watermark() <= log.log_end_offset());
  return {log.log_end_offset(), local_.high_watermark(), log.config().min_insync_replicas,
          context_.NowMs(),     log.recovery_point(),    log.compaction().needs_rebuild};
}

bool LeaderState::ShouldWaitForEarlierBatch(ProducerId producer) {
  const int64_t now_ms = context_.NowMs();
  return now_ms - began_ms_ < FirstBatchTracker::kLeaderChangeWindowMs &&
         first_batches_.ShouldWaitForEarlierBatch(producer, now_ms);
}

void LeaderState::UpdateHighWatermark(Notifications& notifications, Offset durable_end) {
  replication_.UpdateDurableEnd(durable_end);
  const Offset high_watermark = replication_.ComputeHighWatermark(View(), context_.broker_state);
  DOHLE_CHECK(high_watermark >= local_.high_watermark());
  Commit(high_watermark, notifications);
}

void LeaderState::Commit(Offset offset, Notifications& notifications) {
  if (!local_.AdvanceHighWatermark(offset, notifications) || commits_.empty()) return;
  // The assignment below would overwrite the waiters of an earlier call, which would then never be notified.
  DOHLE_CHECK(notifications.committed.empty());
  notifications.committed = commits_.TakeUpTo(local_.high_watermark());
  if (!replication_.EnoughAfterAppend(View())) notifications.outcome = CommitOutcome::kNotEnoughReplicas;
}

void LeaderState::OnAppend(const storage::AppendedRecords& result, Notifications& notifications) {
  if (result.bytes == 0) return;
  DOHLE_CHECK(!replication_.deposed());
  notifications.followers = followers_.Live();
  notifications.appended_bytes = static_cast<int64_t>(result.bytes);
  for (const auto& listener : notifications.followers) {
    if (const auto follower = listener->active_follower())
      replication_.OnIdleSessionFetch(*follower, result.first_offset);
  }
}

bool LeaderState::OnFetch(const FollowerFetch& fetch, Notifications& notifications, Proposal& proposal) {
  const LeaderView view = View();
  if (replication_.OnFetch(fetch, view, context_.broker_state) != FollowerFetchResult::kAccepted)
    return false;
  proposal = replication_.BlocksCommits(fetch.follower, view)
                 ? replication_.ProposeShrinking(view)
                 : replication_.ProposeExpansion(fetch.follower, view, context_.broker_state);
  if (!proposal) proposal = replication_.ProposeCompletion(view, /*repeat=*/false);
  UpdateHighWatermark(notifications);
  CompleteDeletions(notifications);
  return true;
}

LeaderState::Proposal LeaderState::CheckFollowers(Notifications& notifications) {
  Proposal proposal = replication_.ProposeShrinking(View());
  if (!proposal) proposal = replication_.ProposeCompletion(View(), /*repeat=*/true);
  // Fetches normally advance the high watermark and complete DeleteRecords requests. If all followers are
  // down, no fetch arrives, although the requests may no longer have to wait for those followers.
  UpdateHighWatermark(notifications);
  CompleteDeletions(notifications);
  return proposal;
}

void LeaderState::CompleteDeletions(Notifications& notifications) {
  DOHLE_CHECK(notifications.deleted.empty());
  if (!deletions_.empty()) notifications.deleted = deletions_.TakeUpTo(LowWatermark());
}

LeaderState::Proposal LeaderState::OnAppendFailure(const Status& failure) {
  if (!absl::IsResourceExhausted(failure) && !absl::IsPermissionDenied(failure)) return std::nullopt;
  Proposal proposal = replication_.ProposeHandover(View());
  if (proposal)
    log::Info("replica", "Handing over the leadership of {}, because this replica cannot be written: {}",
              ToString(local_.name()), Message(failure));
  return proposal;
}

Replication::Outcome LeaderState::OnIsrUpdateResult(uint64_t id, const IsrUpdateResult& result) {
  const Replication::Outcome outcome = replication_.OnIsrUpdateResult(id, result);
  if (!Count(outcome) && result.error != kafka::ErrorCode::kNone) context_.failed_isr_updates.Increment();
  return outcome;
}

bool LeaderState::Count(Replication::Outcome outcome) const {
  if (outcome == Replication::Outcome::kExpanded) context_.isr_expands.Increment();
  if (outcome == Replication::Outcome::kShrunk) context_.isr_shrinks.Increment();
  return outcome == Replication::Outcome::kExpanded || outcome == Replication::Outcome::kShrunk;
}

void LeaderState::FailAllWaiters(Notifications& notifications) {
  DOHLE_CHECK(notifications.lost.empty());
  for (auto& follower : followers_.Live()) notifications.to_wake.push_back(std::move(follower));
  notifications.lost = commits_.TakeUpTo(Offset(INT64_MAX));
  for (CommitWaiter& waiter : deletions_.TakeUpTo(Offset(INT64_MAX)))
    notifications.lost.push_back(std::move(waiter));
}

}  // namespace dohle::replica
