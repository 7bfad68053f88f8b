#include "broker/raft/message_validator.h"

#include "broker/raft/election.h"

namespace dohle::raft {

bool MessageValidator::NamesOwnDirectory(const std::optional<ReplicaKey>& recipient) const {
  return recipient == config_.local && !recipient->directory_id.is_zero();
}

bool MessageValidator::AcceptsSender(const ReplicaKey& sender, const std::optional<ReplicaKey>& recipient,
                                     int64_t now_ms) const {
  if (sender.id == config_.local.id) return false;
  const bool sender_is_voter = membership_.voters().Contains(sender);
  if (sender_is_voter && membership_.is_voter()) return true;
  // Either node may have become a voter through a record that this node has not fetched yet (KIP-853). As
  // long as there is a leader, that record will arrive, and so there is no need to believe the sender.
  if (now_ms < leader_until_ms_) return false;
  return sender_is_voter || NamesOwnDirectory(recipient);
}

MessageValidator::VoteCheck MessageValidator::CheckVote(const VoteRequest& request, LeaderEpoch epoch,
                                                        int64_t now_ms) {
  const OffsetAndEpoch& end = request.log_end;
  const bool epochs_fit = request.pre_vote ? end.epoch <= request.epoch : end.epoch < request.epoch;
  if (end.offset < Offset(0) || end.epoch < LeaderEpoch(0) || !epochs_fit)
    return {RaftError::kInvalidRequest};
  if (request.epoch < epoch) return {RaftError::kFencedLeaderEpoch};
  if (request.candidate.id < NodeId(0)) return {RaftError::kInvalidRequest};
  const bool accepted = AcceptsSender(request.candidate, request.voter, now_ms);
  // A removed voter whose epoch is ahead cannot fetch the record of its removal until the quorum catches up.
  const bool may_be_former_voter = request.pre_vote && membership_.is_voter() &&
                                   membership_.kraft_version() > 0 && NamesOwnDirectory(request.voter);
  if (!accepted && !may_be_former_voter) return {RaftError::kNone};
  if (!epoch_limit_.AdmitRequest(epoch, request.epoch, now_ms)) return {RaftError::kInvalidRequest};
  // A voter that this node does not know can only have been added by a record that this node lacks.
  const bool may_be_voter =
      membership_.voters().Contains(request.candidate) || !IsUpToDate(config_.log->End(), end);
  return {.valid = true, .eligible = accepted && may_be_voter};
}

RaftError MessageValidator::CheckLeader(KnownLeader* leader, const std::optional<ReplicaKey>& recipient,
                                        const ElectionState& election, int64_t now_ms) {
  if (leader->epoch < election.epoch) return RaftError::kFencedLeaderEpoch;
  if (leader->id < NodeId(0) || leader->id == config_.local.id) return RaftError::kInvalidRequest;
  // The current leader need not be a voter, because it may have removed itself.
  const bool is_current = leader->epoch == election.epoch && leader->id == election.leader_id;
  if (!is_current && !AcceptsSender({leader->id, {}}, recipient, now_ms)) return RaftError::kInvalidRequest;
  if (!epoch_limit_.AdmitRequest(election.epoch, leader->epoch, now_ms)) return RaftError::kInvalidRequest;
  // A request must not redirect fetches away from a configured address or from an address that works.
  const bool is_configured =
      membership_.kraft_version() == 0 && membership_.voters().Find(leader->id) != nullptr;
  if (is_configured || (is_current && now_ms < leader_until_ms_)) leader->endpoints.clear();
  return RaftError::kNone;
}

bool MessageValidator::IsWellFormed(const FetchRequest& request) const {
  const bool epochs_fit = request.current_leader_epoch == kNoLeaderEpoch ||
                          request.last_fetched_epoch <= request.current_leader_epoch;
  return request.fetch_offset >= Offset(0) && request.last_fetched_epoch >= LeaderEpoch(0) && epochs_fit &&
         request.replica.id != config_.local.id;
}

bool MessageValidator::AdmitResponse(RaftError error, const KnownLeader& leader, LeaderEpoch epoch,
                                     int64_t now_ms) {
  if (leader.epoch < epoch || error == RaftError::kUnknownLeaderEpoch) return false;
  return epoch_limit_.AdmitResponse(epoch, leader.epoch, now_ms);
}

}  // namespace dohle::raft
