#include "broker/replica/isr/replication.h"

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/kafka/min_in_sync.h"

namespace dohle::replica {
namespace {

// Returns true for the special log start offset with which a follower reports that it must still rebuild its
// log, so that a reassignment has to wait (see ReplicaFollower::Position()).
bool SignalsRebuild(Offset log_start) { return log_start < kNoOffset; }

}  // namespace

// Returns true if `in_sync` is the proposed ISR.
bool Replication::Pending::Is(const std::vector<NodeId>& in_sync) const {
  const std::vector<IsrMember>& proposed = proposal.isr.in_sync_replicas;
  return proposed.size() == in_sync.size() &&
         std::ranges::all_of(proposed, [&](const IsrMember& member) { return Contains(in_sync, member.id); });
}

const Replication::Follower* Replication::Find(NodeId id) const {
  const auto found = std::ranges::find(followers_, id, &Follower::id);
  return found == followers_.end() ? nullptr : &*found;
}

bool Replication::InSync(NodeId follower) const {
  const Follower* found = Find(follower);
  return found != nullptr && found->in_sync;
}

void Replication::SetInSync(std::vector<NodeId> in_sync) {
  in_sync_ = std::move(in_sync);
  for (Follower& follower : followers_) follower.in_sync = Contains(in_sync_, follower.id);
}

Replication::Outcome Replication::ApplyMetadata(const Leadership& leadership, const LeaderView& view) {
  DOHLE_CHECK(leadership.leader == self_);
  DOHLE_CHECK(leadership.leader_epoch >= leader_epoch_);
  const bool began = leader_epoch_ == kNoLeaderEpoch;
  const bool new_epoch = leadership.leader_epoch != leader_epoch_;
  // Proposal ids start from the partition epoch, so that they differ between leaderships of this broker. The
  // controller's response to an old proposal can arrive in a later leadership, and must not match a new
  // proposal.
  if (began) last_id_ = static_cast<uint64_t>(leadership.partition_epoch.value()) << 32;
  std::vector<Follower> followers;
  for (const NodeId id : leadership.replicas) {
    if (id == self_) continue;
    const Follower* known = Find(id);
    Follower& follower = followers.emplace_back(known == nullptr ? Follower{} : *known);
    follower.id = id;
    const bool in_sync = Contains(leadership.in_sync_replicas, id);
    // A follower that has left the ISR no longer counts as caught up. The controller may have removed it
    // because its log directory has failed, although its broker is still eligible to join. The high watermark
    // must not wait for that follower unless it catches up again.
    if (follower.in_sync && !in_sync) follower.caught_up_ms = kNever;
    follower.can_lead = in_sync || Contains(leadership.eligible_leader_replicas, id);
    if (!new_epoch) continue;
    // A follower outside the ISR is not assumed to be caught up, so the high watermark does not wait for it.
    follower.caught_up_ms = in_sync ? view.now_ms : kNever;
    follower.last_fetch_ms = !began && in_sync ? view.now_ms : kNever;
    follower.leader_end_at_last_fetch = began ? kNoOffset : view.log_end_offset;
    follower.got_records = false;
    follower.stalled_since_ms = kNever;
    follower.has_fetched = false;
    // If a leader epoch was skipped, the follower's known position is discarded, because the leader of that
    // epoch may have made the follower truncate its log.
    if (leadership.leader_epoch > leader_epoch_ + 1) follower.end = Offset(-1);
  }
  followers_ = std::move(followers);
  established_replicas_ = kafka::CountEstablishedReplicas(leadership.replicas, leadership.adding_replicas);
  if (!DOHLE_RULE(ignore_new_replicas))
    established_replicas_ = static_cast<int32_t>(leadership.replicas.size());
  must_sync_ = leadership.awaits_sync ? leadership.replicas : std::vector<NodeId>();
  std::erase_if(must_sync_, [&](NodeId id) { return Contains(leadership.removing_replicas, id); });
  if (new_epoch) {
    epoch_start_ = view.log_end_offset;
    leader_epoch_ = leadership.leader_epoch;
    deposed_ = false;
  }
  partition_epoch_ = leadership.partition_epoch;
  const Outcome outcome = !new_epoch && pending_ && pending_->Is(leadership.in_sync_replicas)
                              ? pending_->outcome()
                              : Outcome::kNothing;
  pending_.reset();
  SetInSync(leadership.in_sync_replicas);
  return outcome;
}

FollowerFetchResult Replication::OnFetch(const FollowerFetch& fetch, const LeaderView& view,
                                         BrokerStateOf brokers) {
  const auto found = std::ranges::find(followers_, fetch.follower, &Follower::id);
  if (found == followers_.end()) return FollowerFetchResult::kNotReplica;
  if (fetch.broker_epoch != BrokerEpoch(-1) && DOHLE_RULE(check_broker_epochs)) {
    // The fetch comes from before the broker's restart, and the broker may have lost those records since
    // (KIP-903).
    const BrokerState state = brokers(fetch.follower);
    if (state.alive && state.epoch > fetch.broker_epoch) return FollowerFetchResult::kStaleBrokerEpoch;
  }
  Follower& follower = *found;
  if (fetch.fetch_offset >= view.log_end_offset) {
    follower.caught_up_ms = std::max(follower.caught_up_ms, view.now_ms);
  } else if (fetch.fetch_offset >= follower.leader_end_at_last_fetch) {
    // The follower has reached the log end as of its previous fetch, so it was caught up at that time. Under
    // a steady load, it would never reach the current log end.
    follower.caught_up_ms = std::max(follower.caught_up_ms, follower.last_fetch_ms);
  }
  UpdateStallState(fetch, view.now_ms, follower);
  follower.end = fetch.fetch_offset;
  follower.log_start = fetch.log_start_offset;
  follower.leader_end_at_last_fetch = std::max(follower.leader_end_at_last_fetch, view.log_end_offset);
  follower.last_fetch_ms = view.now_ms;
  follower.has_fetched = true;
  follower.broker_epoch = fetch.broker_epoch;
  return FollowerFetchResult::kAccepted;
}

void Replication::SetLeftBehind(NodeId follower, bool left_behind) {
  const auto found = std::ranges::find(followers_, follower, &Follower::id);
  if (found != followers_.end()) found->left_behind = left_behind;
}

void Replication::OnFollowerOffline(NodeId follower) {
  const auto found = std::ranges::find(followers_, follower, &Follower::id);
  if (found == followers_.end() || found->in_sync) return;
  found->caught_up_ms = kNever;
  found->last_fetch_ms = kNever;
  found->has_fetched = false;
}

void Replication::OnIdleSessionFetch(const ActiveFollower& active_follower, Offset end) {
  const auto follower = std::ranges::find(followers_, active_follower.id, &Follower::id);
  if (follower == followers_.end() || follower->end < end) return;
  if (follower->broker_epoch != active_follower.broker_epoch)
    return;  // The session is from another broker epoch.
  follower->caught_up_ms = std::max(follower->caught_up_ms, active_follower.since_ms);
  follower->last_fetch_ms = std::max(follower->last_fetch_ms, active_follower.since_ms);
}

void Replication::UpdateStallState(const FollowerFetch& fetch, int64_t now_ms, Follower& follower) {
  if (fetch.fetch_offset != follower.end) {
    follower.got_records = false;
    follower.stalled_since_ms = kNever;
  } else if (follower.got_records && follower.stalled_since_ms == kNever) {
    follower.stalled_since_ms = now_ms;
  }
  follower.got_records = follower.got_records || fetch.gets_records;
}

bool Replication::IsStalled(const Follower& follower, const LeaderView& view) const {
  return follower.stalled_since_ms != kNever &&
         view.now_ms - follower.stalled_since_ms > std::min(kMaxStallMs, max_lag_ms_);
}

bool Replication::BlocksCommits(NodeId follower, const LeaderView& view) const {
  const Follower* found = Find(follower);
  return found != nullptr && found->in_sync && IsStalled(*found, view);
}

bool Replication::CaughtUp(const Follower& follower, const LeaderView& view) const {
  if (follower.end == view.log_end_offset) return true;
  return view.now_ms - follower.caught_up_ms <= max_lag_ms_ && !IsStalled(follower, view);
}

bool Replication::Eligible(const Follower& follower, BrokerStateOf brokers) const {
  if (!follower.broker_epoch) return false;
  const BrokerState state = brokers(follower.id);
  if (!state.alive || state.shutting_down) return false;
  return *follower.broker_epoch == BrokerEpoch(-1) || *follower.broker_epoch == state.epoch ||
         !DOHLE_RULE(check_broker_epochs);
}

int32_t Replication::EffectiveMinimum(const LeaderView& view) const {
  if (!DOHLE_RULE(min_in_sync_replicas)) return 1;
  return kafka::EffectiveMinInSync(view.min_in_sync_replicas, established_replicas_);
}

bool Replication::EnoughInSync(const LeaderView& view) const {
  return static_cast<int32_t>(in_sync_.size()) >= EffectiveMinimum(view);
}

bool Replication::EnoughAfterAppend(const LeaderView& view) const {
  const bool joins = pending_ && pending_->joins != kNoNode;
  return static_cast<int32_t>(in_sync_.size()) + joins >= EffectiveMinimum(view);
}

Offset Replication::ComputeHighWatermark(const LeaderView& view, BrokerStateOf brokers) const {
  DOHLE_CHECK(!pending_ || pending_->proposal.isr.leader_epoch == leader_epoch_);
  if (!EnoughInSync(view)) return view.high_watermark;
  Offset committed = own_end_;
  if (!DOHLE_RULE(high_watermark_waits)) return std::max(committed, view.high_watermark);
  for (const Follower& follower : followers_) {
    if (follower.end >= committed) continue;
    // A follower whose addition is pending counts, because the controller may already have added it to the
    // ISR and could elect it.
    const bool counts = follower.in_sync || (pending_ && pending_->joins == follower.id) ||
                        // A follower that is about to join counts too. Otherwise, it might never reach the
                        // high watermark.
                        (!follower.left_behind && CaughtUp(follower, view) && Eligible(follower, brokers));
    if (counts) committed = follower.end;
  }
  return std::max(committed, view.high_watermark);
}

std::optional<Replication::Proposal> Replication::Propose(std::vector<NodeId> in_sync, NodeId joins) {
  DOHLE_CHECK(!pending_ && !in_flight_);
  // The ISR in the metadata is accepted as it is, but this leader never adds a broker that is not a replica.
  DOHLE_CHECK(joins == kNoNode || (HasReplica(joins) && !Contains(in_sync_, joins)));
  DOHLE_CHECK(joins != kNoNode || in_sync.size() <= in_sync_.size());
  Proposal proposal;
  proposal.id = ++last_id_;
  proposal.isr.leader_epoch = leader_epoch_;
  proposal.isr.partition_epoch = partition_epoch_;
  for (const NodeId id : in_sync) {
    const Follower* follower = Find(id);
    const bool known = follower != nullptr && follower->broker_epoch;
    proposal.isr.in_sync_replicas.push_back({id, known ? *follower->broker_epoch : BrokerEpoch(-1)});
  }
  pending_ = Pending{proposal, joins, false};
  in_flight_ = proposal.id;
  return proposal;
}

std::optional<Replication::Proposal> Replication::ProposeExpansion(NodeId id, const LeaderView& view,
                                                                   BrokerStateOf brokers) {
  if (pending_ || in_flight_) return std::nullopt;
  const Follower* follower = Find(id);
  if (follower == nullptr || follower->in_sync) return std::nullopt;
  // A new leader's high watermark may be too low, but everything that earlier leaders have committed is below
  // the start of its epoch. The follower must therefore reach both offsets.
  const bool lacks = follower->end < view.high_watermark || follower->end < epoch_start_;
  if (lacks && DOHLE_RULE(join_caught_up)) return std::nullopt;
  if (!Eligible(*follower, brokers) || IsStalled(*follower, view)) return std::nullopt;
  // A follower that must still rebuild its log may not join, because that could complete a reassignment and
  // remove an intact replica. It may join anyway if the ISR is below min.insync.replicas, so that producers
  // do not have to wait for the rebuild.
  if (SignalsRebuild(follower->log_start) && EnoughInSync(view)) return std::nullopt;
  std::vector<NodeId> in_sync = in_sync_;
  in_sync.push_back(id);
  return Propose(std::move(in_sync), id);
}

std::optional<Replication::Proposal> Replication::ProposeExpansionAfterUnfencing(NodeId id,
                                                                                 const LeaderView& view,
                                                                                 BrokerStateOf brokers) {
  const Follower* follower = Find(id);
  // The follower's last fetch shows which records it has now only if that fetch is recent, and was sent in
  // this leader epoch and in the broker's current epoch.
  const bool has_recent_fetch = follower != nullptr && follower->has_fetched &&
                                view.now_ms - follower->last_fetch_ms <= kMaxFetchAgeMs &&
                                follower->broker_epoch == brokers(id).epoch;
  return has_recent_fetch ? ProposeExpansion(id, view, brokers) : std::nullopt;
}

std::optional<Replication::Proposal> Replication::ProposeShrinking(const LeaderView& view) {
  if (pending_ || in_flight_) return std::nullopt;
  std::vector<NodeId> stay;
  for (const NodeId id : in_sync_) {
    const Follower* follower = Find(id);
    if (id == self_ || (follower != nullptr && CaughtUp(*follower, view))) stay.push_back(id);
  }
  if (stay.size() == in_sync_.size()) return std::nullopt;
  DOHLE_CHECK(Contains(stay, self_) == Contains(in_sync_, self_));
  return Propose(std::move(stay), kNoNode);
}

std::optional<Replication::Proposal> Replication::ProposeCompletion(const LeaderView& view, bool repeat) {
  if (must_sync_.empty() || pending_ || in_flight_ || (!repeat && sync_confirmed_in_ == partition_epoch_))
    return std::nullopt;
  for (const NodeId id : must_sync_) {
    const Follower* follower = Find(id);
    const bool synced = follower == nullptr ? view.recovery_point >= epoch_start_
                                            : follower->in_sync && follower->has_fetched;
    const bool needs_rebuild = follower == nullptr ? view.needs_rebuild : SignalsRebuild(follower->log_start);
    if (!synced || needs_rebuild) return std::nullopt;
  }
  sync_confirmed_in_ = partition_epoch_;
  std::optional<Proposal> proposal = Propose(in_sync_, kNoNode);
  pending_->keeps_isr = true;
  return proposal;
}

bool Replication::CanHandOver(const LeaderView& view) const {
  const auto others = static_cast<int32_t>(in_sync_.size()) - (Contains(in_sync_, self_) ? 1 : 0);
  return handover_refused_ != leader_epoch_ &&
         others >= (view.needs_rebuild ? 1 : std::max(1, EffectiveMinimum(view)));
}

std::optional<Replication::Proposal> Replication::ProposeHandover(const LeaderView& view,
                                                                  Offset required_end) {
  if (pending_ || in_flight_ || !CanHandOver(view)) return std::nullopt;
  std::vector<NodeId> stay;
  for (const NodeId id : in_sync_) {
    if (id == self_) continue;
    const Follower* follower = Find(id);
    if (follower == nullptr || follower->end < std::min(required_end, view.log_end_offset))
      return std::nullopt;
    stay.push_back(id);
  }
  std::optional<Proposal> proposal = Propose(std::move(stay), kNoNode);
  pending_->hands_over = true;
  return proposal;
}

Replication::Outcome Replication::OnIsrUpdateResult(uint64_t id, const IsrUpdateResult& result) {
  using kafka::ErrorCode;
  if (in_flight_ == id) in_flight_.reset();
  if (!pending_ || pending_->proposal.id != id) return Outcome::kNothing;
  // Newer metadata would have discarded the proposal.
  DOHLE_CHECK(pending_->proposal.isr.partition_epoch == partition_epoch_);
  if (pending_->hands_over && result.error == ErrorCode::kInvalidRequest) {
    // The controller does not support handovers. The epochs were valid, and it has changed nothing.
    handover_refused_ = leader_epoch_;
    pending_.reset();
    return Outcome::kNothing;
  }
  switch (result.error) {
    case ErrorCode::kNone:
      break;
    case ErrorCode::kOperationNotAttempted:
    case ErrorCode::kIneligibleReplica:
      // The partition epoch was current and the controller has changed nothing, so the old ISR still applies.
      pending_.reset();
      return Outcome::kNothing;
    case ErrorCode::kFencedLeaderEpoch:
    case ErrorCode::kNewLeaderElected:
      deposed_ = true;
      return Outcome::kNothing;
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kUnknownTopicId:
    case ErrorCode::kInvalidUpdateVersion:
    case ErrorCode::kInvalidRequest:
      // The state on the controller is unknown, so the proposal stays pending until the metadata arrives.
      // Until then, it is safe to wait for the larger of the two ISRs.
      return Outcome::kNothing;
    default:
      DOHLE_CHECK(!in_flight_);
      in_flight_ = id;
      return Outcome::kRetry;
  }
  if (result.leader_epoch != leader_epoch_ || result.partition_epoch < partition_epoch_)
    return Outcome::kNothing;
  const Outcome outcome = pending_->outcome();
  pending_.reset();
  partition_epoch_ = result.partition_epoch;
  SetInSync(result.in_sync_replicas);
  return outcome;
}

std::optional<Replication::Proposal> Replication::ProposalToRetry(uint64_t id) {
  if (in_flight_ != id) return std::nullopt;
  if (!pending_ || pending_->proposal.id != id) {
    in_flight_.reset();
    return std::nullopt;
  }
  DOHLE_CHECK(pending_->proposal.isr.partition_epoch == partition_epoch_);
  return pending_->proposal;
}

Offset Replication::LowWatermark(Offset own_log_start, BrokerStateOf brokers) const {
  Offset low = own_log_start;
  for (const Follower& follower : followers_) {
    if (follower.log_start < low && (follower.can_lead || brokers(follower.id).alive))
      low = follower.log_start;
  }
  return low;
}

std::vector<ReadReplica> Replication::ReadReplicas(Offset offset, const LeaderView& view) const {
  std::vector<ReadReplica> replicas{{self_, view.log_end_offset, 0}};
  for (const Follower& follower : followers_) {
    if (!follower.in_sync || follower.end < offset || follower.log_start > offset) continue;
    const bool lags = follower.end < view.log_end_offset;
    replicas.push_back({follower.id, follower.end, lags ? view.now_ms - follower.caught_up_ms : 0});
  }
  return replicas;
}

}  // namespace dohle::replica
