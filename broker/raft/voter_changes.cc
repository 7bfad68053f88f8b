#include "broker/raft/voter_changes.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::raft {

VoterChanges::VoterChanges(const RaftConfig& config, const Membership& membership)
    : config_(config), membership_(membership) {
  if (membership.kraft_version() != 0) return;
  reported_ = membership.voters();
  for (Voter& voter : reported_.voters) {
    voter.key.directory_id = {};
    if (voter.key.id != config.local.id) continue;
    voter = {config.local, config.local_endpoints.empty() ? voter.endpoints : config.local_endpoints};
  }
}

VoterChangeDecision VoterChanges::Begin(const VoterChange& change, ReplicaTracker& replicas, int64_t now_ms) {
  if (DOHLE_RULE(one_change_at_a_time)) DOHLE_CHECK(!in_progress());
  VoterChangeDecision decision;
  if (const auto* add = std::get_if<AddVoterRequest>(&change)) {
    decision = Add(add->voter, replicas, now_ms);
  } else if (const auto* remove = std::get_if<RemoveVoterRequest>(&change)) {
    decision = Remove(remove->voter);
  } else if (const auto* update = std::get_if<UpdateVoterRequest>(&change)) {
    decision = Update(update->voter, replicas, now_ms);
  } else {
    decision = Raise(std::get<RaiseKraftVersionRequest>(change));
  }
  if (!decision.voters.has_value()) return decision;
  DOHLE_CHECK(decision.error == RaftError::kNone && !decision.voters->voters.empty());
  DOHLE_CHECK(decision.voters->voters.size() <= membership_.voters().voters.size() + 1);
  DOHLE_CHECK(!is_static() || decision.kraft_version.has_value());  // A static quorum has no voters records.
  decision.voters->Sort();
  pending_ = PendingChange{kNoOffset, now_ms + config_.timeouts.request_timeout_ms};
  return decision;
}

bool VoterChanges::IsUsable(const Voter& voter) const {
  const int16_t version = membership_.kraft_version();
  return !voter.endpoints.empty() && voter.min_kraft_version <= version && version <= voter.max_kraft_version;
}

VoterChangeDecision VoterChanges::Add(const Voter& voter, const ReplicaTracker& replicas,
                                      int64_t now_ms) const {
  if (is_static()) return {RaftError::kUnsupportedVersion};
  if (membership_.voters().Find(voter.key.id) != nullptr) return {RaftError::kDuplicateVoter};
  if (voter.key.directory_id.is_zero() || !IsUsable(voter)) return {RaftError::kInvalidRequest};
  // A new voter that lags behind could block all commits until it has caught up.
  if (!replicas.IsCaughtUpObserver(voter.key, now_ms)) return {RaftError::kRequestTimedOut};
  VoterSet changed = membership_.voters();
  changed.voters.push_back(voter);
  return {RaftError::kNone, std::move(changed)};
}

VoterChangeDecision VoterChanges::Remove(const ReplicaKey& key) const {
  if (is_static()) return {RaftError::kUnsupportedVersion};
  VoterSet changed = membership_.voters();
  const size_t removed = std::erase_if(changed.voters, [&](const Voter& voter) { return voter.key == key; });
  if (removed == 0) return {RaftError::kVoterNotFound};
  // An empty voter set could never elect a leader again.
  if (changed.voters.empty()) return {RaftError::kInvalidRequest};
  return {RaftError::kNone, std::move(changed)};
}

VoterChangeDecision VoterChanges::Update(const Voter& voter, ReplicaTracker& replicas, int64_t now_ms) {
  // The leader knows its own endpoints and never sends this request.
  if (!IsUsable(voter) || voter.key.id == config_.local.id) return {RaftError::kInvalidRequest};
  if (is_static()) {
    const auto found = std::ranges::find(reported_.voters, voter.key.id, &Voter::id);
    if (found == reported_.voters.end()) return {RaftError::kVoterNotFound};
    *found = voter;
    replicas.RecordContact(voter.key, now_ms);
    return {RaftError::kNone};
  }
  VoterSet changed = membership_.voters();
  const auto found = std::ranges::find(changed.voters, voter.key, &Voter::key);
  if (found == changed.voters.end()) return {RaftError::kVoterNotFound};
  *found = voter;
  return {RaftError::kNone, std::move(changed)};
}

VoterChangeDecision VoterChanges::Raise(const RaiseKraftVersionRequest& request) const {
  if (request.level == membership_.kraft_version()) return {RaftError::kNone};
  if (membership_.kraft_version() != 0 || request.level != 1) return {RaftError::kUnsupportedVersion};
  for (const Voter& voter : reported_.voters) {
    if (voter.key.directory_id.is_zero()) return {RaftError::kVoterNotFound};
    if (voter.max_kraft_version < request.level) return {RaftError::kUnsupportedVersion};
  }
  if (request.validate_only) return {RaftError::kNone};
  return {RaftError::kNone, reported_, request.level};
}

void VoterChanges::OnAppended(Offset offset) {
  if (in_progress() && pending_->offset == kNoOffset) pending_->offset = offset;
}

void VoterChanges::OnFetch(const ReplicaKey& replica) {
  if (!is_static() || replica.directory_id.is_zero()) return;
  for (Voter& voter : reported_.voters) {
    if (voter.key.id == replica.id && !voter.key.directory_id.is_zero()) voter.key = replica;
  }
}

bool VoterChanges::IsCommitted(Offset high_watermark) const {
  return in_progress() && pending_->offset != kNoOffset && high_watermark > pending_->offset;
}

}  // namespace dohle::raft
