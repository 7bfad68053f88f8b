// MessageValidator decides whether a message from another node is plausible enough to change this node's
// epoch, vote or leader. Anyone who can connect can send a request, so a request from outside the voter set
// is believed only if there is no leader, and no message may raise the epoch too fast (see epoch_limit.h).
//
// The class is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <optional>

#include "broker/raft/epoch_limit.h"
#include "broker/raft/membership.h"
#include "broker/raft/messages.h"

namespace dohle::raft {

class MessageValidator {
 public:
  struct VoteCheck {
    RaftError error = RaftError::kNone;
    bool valid = false;     // If false, the node rejects the vote with `error` and changes no state.
    bool eligible = false;  // If false, the node may adopt the epoch of the request but must not grant it.
  };

  // `config` and `membership` must outlive this object.
  MessageValidator(const RaftConfig& config, const Membership& membership)
      : config_(config), membership_(membership) {}

  // Checks a Vote request that arrives while this node is in `epoch`.
  VoteCheck CheckVote(const VoteRequest& request, LeaderEpoch epoch, int64_t now_ms);
  // Checks the leader that a BeginQuorumEpoch or EndQuorumEpoch request for `recipient` names. Returns kNone
  // if this node may follow that leader, and otherwise the error for the response. Clears the endpoints of
  // `leader` if they must not be used.
  RaftError CheckLeader(KnownLeader* leader, const std::optional<ReplicaKey>& recipient,
                        const ElectionState& election, int64_t now_ms);
  // Returns whether the fields of a fetch are consistent with each other, and the sender is another node.
  bool IsWellFormed(const FetchRequest& request) const;
  // Returns whether this node, which is in `epoch`, may learn from a response that names `leader`.
  bool AdmitResponse(RaftError error, const KnownLeader& leader, LeaderEpoch epoch, int64_t now_ms);

  // Records that this node has fetched from a leader or has stopped leading. The quorum then counts as having
  // a leader for one fetch timeout.
  void RecordLeaderContact(int64_t now_ms) { leader_until_ms_ = now_ms + config_.timeouts.fetch_timeout_ms; }
  // Records that this node is the leader, which holds until the next call of RecordLeaderContact().
  void RecordOwnLeadership() { leader_until_ms_ = INT64_MAX; }

 private:
  // Returns whether `recipient` names this node with its directory id, which senders learn from a voter set.
  bool NamesOwnDirectory(const std::optional<ReplicaKey>& recipient) const;
  // Returns whether `sender` may take part in an election.
  bool AcceptsSender(const ReplicaKey& sender, const std::optional<ReplicaKey>& recipient,
                     int64_t now_ms) const;

  const RaftConfig& config_;
  const Membership& membership_;
  EpochLimit epoch_limit_;
  int64_t leader_until_ms_ = INT64_MIN;
};

}  // namespace dohle::raft
