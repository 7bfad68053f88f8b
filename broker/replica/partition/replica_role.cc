#include "broker/replica/partition/replica_role.h"

#include "broker/replica/partition/archive_leader.h"
#include "broker/storage/registry/recovered_tail.h"
#include "lib/base/rule.h"

namespace dohle::replica {
namespace {

auto EpochsOf(const Leadership& leadership) {
  return std::pair(leadership.leader_epoch, leadership.partition_epoch);
}

}  // namespace

Status ReplicaRole::CheckAppend(bool acks_all) const {
  if (!leads() || deposed() || resigning_) return local_.NotLeaderError();
  DOHLE_RETURN_IF_ERROR(local_.CheckNotRestoring());
  // A leader that was elected with an outdated compacted log accepts no appends until ReplicaRebuilder has
  // stored its decision to keep that log. Until then, the short log is the only evidence of the unclean
  // election that would survive a crash.
  if (elected_outdated() && local_.log().compaction().needs_rebuild) return local_.NotLeaderError();
  // Without the leader's state, an append would be committed before the followers have it.
  DOHLE_CHECK((leader_ != nullptr) == (leadership_.replicas.size() > 1));
  if (!acks_all || leader_ == nullptr || leader_->replication().EnoughInSync(leader_->View()))
    return OkStatus();
  return Refusal(kafka::ErrorCode::kNotEnoughReplicas);
}

Status ReplicaRole::CheckCommitted() const {
  DOHLE_CHECK(leads());
  if (leader_ == nullptr || leader_->replication().EnoughAfterAppend(leader_->View())) return OkStatus();
  return Refusal(kafka::ErrorCode::kNotEnoughReplicasAfterAppend);
}

StatusOr<LeadershipChange> ReplicaRole::Apply(Leadership leadership, Notifications& notifications) {
  LeadershipChange change;
  if (!local_.offline_cause().ok()) return change;
  if (!local_.usable()) return local_.UnusableError();
  if (EpochsOf(leadership) < EpochsOf(leadership_)) return change;
  const bool refilled = leadership_.leader == kArchiveLeader && leadership.leader == node_id_;
  if (leadership.leader_epoch != leadership_.leader_epoch || refilled) {
    storage::Log& log = local_.log();
    const bool starts_copy = !log.has_files() || Contains(leadership.adding_replicas, node_id_);
    copying_ = !Contains(leadership.in_sync_replicas, node_id_) && (starts_copy || copying_);
    const bool elected = leadership.leader == node_id_;
    const auto kind = elected ? LeadershipChange::Kind::kLeader : LeadershipChange::Kind::kFollower;
    change = {kind, VisibleLeader(leadership.leader), leadership.leader_epoch, copying_};
    notifications.to_wake = local_.consumers().Live();
    // Check now whether the log ends below tombstones that it has missed. AssignEpochStart() below lowers
    // CompactionState::removed_end to the log end, after which that can no longer be seen.
    if (log.compaction().Withholds(log.log_end_offset())) outdated_generation_ = log.compaction().generation;
    if (!elected) outdated_generation_ = -1;
    // During a restore, the new epoch does not start in the log yet, because the batches from the backup have
    // lower epochs. Partition::SetConfig() starts the epoch when the restore ends.
    if (elected && !log.config().restoring())
      DOHLE_RETURN_IF_ERROR(log.AssignEpochStart(leadership.leader_epoch, log.log_end_offset()));
    resigning_ = false;
  }
  TakeRole(std::move(leadership), notifications);
  has_followers_.store(leader_ != nullptr, std::memory_order_relaxed);
  DOHLE_CHECK((leader_ != nullptr) == (leads() && leadership_.replicas.size() > 1));
  DOHLE_CHECK(leading_since_ <= leadership_.leader_epoch);
  // The log of a leader never shrinks, except in a mirror or during a restore. There, an empty log is moved
  // back if the first copied batch begins below the log start offset.
  DOHLE_CHECK(!leads() || local_.log().config().copied() || epoch_start_ <= local_.log().log_end_offset());
  return change;
}

void ReplicaRole::TakeRole(Leadership leadership, Notifications& notifications) {
  DOHLE_CHECK(EpochsOf(leadership) >= EpochsOf(leadership_));
  local_.MarkChanged();
  const bool led = leads();
  const bool new_epoch = leadership.leader_epoch != leadership_.leader_epoch;
  // The leader learns about its own ISR changes twice, first from the controller's response and then from the
  // metadata. The second report must not cancel a newer proposal.
  const bool known = EpochsOf(leadership) == EpochsOf(leadership_);
  leadership_ = std::move(leadership);
  if (leadership_.replicas.empty()) leadership_.replicas = leadership_.in_sync_replicas;
  if (!leads()) {
    if (new_epoch) FailAllWaiters(notifications);
    leader_.reset();
    return;
  }
  if (!led) {
    // The positions of the followers from an earlier leadership would be outdated.
    DOHLE_CHECK(leader_ == nullptr);
    leading_since_ = leadership_.leader_epoch;
    epoch_start_ = local_.log().log_end_offset();
  }
  if (leadership_.replicas.size() > 1) {
    const bool created = leader_ == nullptr;
    if (created) leader_ = std::make_unique<LeaderState>(node_id_, local_, context_);
    if (created || !known) leader_->ApplyMetadata(leadership_);
    leader_->UpdateHighWatermark(notifications, created ? DurableEnd() : Offset(0));
  } else if (leader_ == nullptr) {
    local_.AdvanceHighWatermark(DurableEnd(), notifications);
  } else {
    // The last follower was removed, so the records that were waiting for it are committed now.
    leader_->replication().ApplyMetadata(leadership_, leader_->View());
    leader_->Commit(DurableEnd(), notifications);
    FailAllWaiters(notifications);
    leader_.reset();
  }
}

Replication::Outcome ReplicaRole::OnIsrUpdateResult(uint64_t id, const IsrUpdateResult& result,
                                                    Notifications& notifications) {
  DOHLE_CHECK(leads() && leader_ != nullptr);
  const Replication::Outcome outcome = leader_->OnIsrUpdateResult(id, result);
  if (outcome == Replication::Outcome::kExpanded || outcome == Replication::Outcome::kShrunk) {
    DOHLE_CHECK(leader_->replication().partition_epoch() >= leadership_.partition_epoch);
    leadership_.in_sync_replicas = leader_->replication().in_sync_replicas();
    leadership_.partition_epoch = leader_->replication().partition_epoch();
  }
  leader_->UpdateHighWatermark(notifications);
  return outcome;
}

Offset ReplicaRole::DurableEnd() const {
  return DOHLE_RULE(flush_before_response) ? storage::SafeEndOffset(local_.log())
                                           : local_.log().log_end_offset();
}

void ReplicaRole::UpdateDurableEnd(Offset end, Notifications& notifications) {
  DOHLE_CHECK(leads());
  if (leader_ != nullptr) return leader_->UpdateHighWatermark(notifications, end);
  local_.AdvanceHighWatermark(end, notifications);
}

void ReplicaRole::OnSynced(Notifications& notifications) {
  if (leads()) UpdateDurableEnd(DurableEnd(), notifications);
}

void ReplicaRole::FailAllWaiters(Notifications& notifications) {
  local_.MarkChanged();
  notifications.to_wake = local_.consumers().Live();
  if (leader_ != nullptr) leader_->FailAllWaiters(notifications);
}

}  // namespace dohle::replica
