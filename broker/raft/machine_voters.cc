// The part of Raft::Machine that changes the voter set (KIP-853). A new voter set takes effect as soon as its
// record is in the log. The next change must wait until that record is committed, which guarantees that the
// majorities of consecutive voter sets overlap.
#include <algorithm>

#include "broker/raft/machine.h"

namespace dohle::raft {

// Performs the same checks, in the same order, as Kafka's AddVoterHandler, RemoveVoterHandler and
// UpdateVoterHandler.
RaftError Raft::Machine::CheckVoterChange() {
  if (!leads()) return RaftError::kNotLeaderOrFollower;
  const bool one_at_a_time = config_.rules.one_change_at_a_time;
  if (change_.has_value() && now_ms_ >= change_->deadline_ms) EndChange(RaftError::kRequestTimedOut);
  if (change_.has_value() && one_at_a_time) return RaftError::kRequestTimedOut;
  // Until this epoch has a committed record, other logs may hold an uncommitted change of an earlier leader.
  if (!leading_->established && one_at_a_time) return RaftError::kRequestTimedOut;
  if (voters_offset_ >= high_watermark_ && voters_offset_ != kNoOffset && one_at_a_time) {
    return RaftError::kRequestTimedOut;
  }
  return RaftError::kNone;
}

bool Raft::Machine::Supports(const Voter& voter) const {
  return voter.min_kraft_version <= config_.kraft_version && voter.max_kraft_version >= config_.kraft_version;
}

ResponseWithEffects<RaftError> Raft::Machine::Change(VoterSet voters) {
  std::sort(voters.voters.begin(), voters.voters.end(),
            [](const Voter& a, const Voter& b) { return a.key < b.key; });
  change_ = PendingChange{kNoOffset, now_ms_ + config_.request_timeout_ms};
  effects_.push_back(AppendVoters{std::move(voters)});
  return {RaftError::kNone, Take()};
}

ResponseWithEffects<RaftError> Raft::Machine::AddVoter(const Voter& voter, int64_t now_ms) {
  now_ms_ = now_ms;
  if (const RaftError error = CheckVoterChange(); error != RaftError::kNone) return {error, Take()};
  if (config_.kraft_version < 1) return {RaftError::kUnsupportedVersion, Take()};
  if (voters_.Find(voter.key.id) != nullptr) return {RaftError::kDuplicateVoter, Take()};
  if (voter.key.directory_id.is_zero() || voter.endpoints.empty() || !Supports(voter)) {
    return {RaftError::kInvalidRequest, Take()};
  }
  // A new voter that lags behind could block all commits until it has caught up.
  if (!leading_->replicas.IsCaughtUpObserver(voters_, voter.key, now_ms)) {
    return {RaftError::kRequestTimedOut, Take()};
  }
  VoterSet changed = voters_;
  changed.voters.push_back(voter);
  return Change(std::move(changed));
}

ResponseWithEffects<RaftError> Raft::Machine::RemoveVoter(const ReplicaKey& voter, int64_t now_ms) {
  now_ms_ = now_ms;
  if (const RaftError error = CheckVoterChange(); error != RaftError::kNone) return {error, Take()};
  if (config_.kraft_version < 1) return {RaftError::kUnsupportedVersion, Take()};
  VoterSet changed = voters_;
  const size_t removed = std::erase_if(changed.voters, [&](const Voter& v) { return v.key == voter; });
  if (removed == 0) return {RaftError::kVoterNotFound, Take()};
  // An empty voter set could never elect a leader again.
  if (changed.voters.empty()) return {RaftError::kInvalidRequest, Take()};
  return Change(std::move(changed));
}

ResponseWithEffects<RaftError> Raft::Machine::UpdateVoter(const Voter& voter, int64_t now_ms) {
  now_ms_ = now_ms;
  if (const RaftError error = CheckVoterChange(); error != RaftError::kNone) return {error, Take()};
  if (voter.endpoints.empty() || !Supports(voter)) return {RaftError::kInvalidRequest, Take()};
  // The leader knows its own endpoints and never sends this request.
  if (voter.key.id == config_.local.id) return {RaftError::kInvalidRequest, Take()};
  if (config_.kraft_version < 1) return RecordStaticVoter(voter);
  VoterSet changed = voters_;
  const auto found = std::find_if(changed.voters.begin(), changed.voters.end(),
                                  [&](const Voter& v) { return v.key == voter.key; });
  if (found == changed.voters.end()) return {RaftError::kVoterNotFound, Take()};
  *found = voter;
  return Change(std::move(changed));
}

// Static voters report their details to each new leader (KAFKA-16538). The leader keeps them in memory,
// because the log cannot hold a voter set before kraft.version 1.
ResponseWithEffects<RaftError> Raft::Machine::RecordStaticVoter(const Voter& voter) {
  std::vector<Voter>& reported_voters = leading_->reported_voters.voters;
  const auto found = std::find_if(reported_voters.begin(), reported_voters.end(),
                                  [&](const Voter& v) { return v.key.id == voter.key.id; });
  if (found == reported_voters.end()) return {RaftError::kVoterNotFound, Take()};
  *found = voter;
  leading_->replicas.RecordContact(voters_, voter.key, now_ms_);
  effects_.push_back(VoterChangeDone{RaftError::kNone});
  return {RaftError::kNone, Take()};
}

// Raising kraft.version stores the reported directory ids, and wrong ids would leave the quorum without a
// majority forever. A voter reports its id only once per epoch, but it repeats the id in every fetch.
void Raft::Machine::CorrectStaticDirectory(const ReplicaKey& fetching) {
  if (config_.kraft_version > 0 || fetching.directory_id.is_zero()) return;
  for (Voter& voter : leading_->reported_voters.voters) {
    if (voter.key.id == fetching.id && !voter.key.directory_id.is_zero()) voter.key = fetching;
  }
}

ResponseWithEffects<RaftError> Raft::Machine::RaiseKraftVersion(int16_t level, bool validate_only,
                                                                int64_t now_ms) {
  now_ms_ = now_ms;
  if (const RaftError error = CheckVoterChange(); error != RaftError::kNone) return {error, Take()};
  if (level == config_.kraft_version) {
    effects_.push_back(VoterChangeDone{RaftError::kNone});
    return {RaftError::kNone, Take()};
  }
  if (config_.kraft_version != 0 || level != 1) return {RaftError::kUnsupportedVersion, Take()};
  for (const Voter& voter : leading_->reported_voters.voters) {
    if (voter.key.directory_id.is_zero()) return {RaftError::kVoterNotFound, Take()};
    if (voter.max_kraft_version < level) return {RaftError::kUnsupportedVersion, Take()};
  }
  if (validate_only) {
    effects_.push_back(VoterChangeDone{RaftError::kNone});
    return {RaftError::kNone, Take()};
  }
  ResponseWithEffects<RaftError> begun = Change(leading_->reported_voters);
  std::get<AppendVoters>(begun.effects.back()).kraft_version = level;
  return begun;
}

std::optional<Raft::SelfVoterChange> Raft::Machine::TakeSelfVoterChange(int64_t now_ms) {
  using Kind = SelfVoterChange::Kind;
  const bool asks = role_ == Role::kFollower && !use_bootstrap_servers_ && !stopping_;
  if (!asks || now_ms < own_change_ms_ || config_.local_endpoints.empty()) return std::nullopt;
  const Voter self{config_.local, config_.local_endpoints};
  const Voter* known = voters_.Find(config_.local.id);
  std::optional<SelfVoterChange> change;
  if (is_voter()) {
    const bool taken =
        config_.kraft_version < 1 ? self_update_accepted_epoch_ == election_.epoch : *known == self;
    if (!taken) change = SelfVoterChange{Kind::kUpdate, self};
  } else if (config_.auto_join && config_.kraft_version >= 1 && !voters_.voters.empty()) {
    change = known == nullptr ? SelfVoterChange{Kind::kAdd, self} : SelfVoterChange{Kind::kRemove, *known};
  }
  if (change) own_change_ms_ = now_ms + config_.fetch_timeout_ms;
  return change;
}

void Raft::Machine::OnSelfUpdateAccepted(LeaderEpoch epoch) {
  if (epoch == election_.epoch) self_update_accepted_epoch_ = epoch;
}

void Raft::Machine::EndChange(RaftError error) {
  if (!change_.has_value()) return;
  change_.reset();
  effects_.push_back(VoterChangeDone{error});
}

void Raft::Machine::OnCommitted() {
  if (change_.has_value() && change_->offset != kNoOffset && high_watermark_ > change_->offset) {
    EndChange(RaftError::kNone);
  }
  // A leader that removed itself resigns once the new voter set has committed the removal.
  const bool committed = voters_offset_ == kNoOffset || high_watermark_ > voters_offset_;
  const bool removed = !is_voter() && leading_->established && committed;
  if (removed && leads()) BecomeResigned(leading_->replicas.Successors(voters_));
}

}  // namespace dohle::raft
