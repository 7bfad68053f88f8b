// Raft implements one replica of the KRaft quorum as a pure state machine (KIP-595, with voter changes from
// KIP-853 and pre-votes from KIP-996). It uses no clock, disk or network, and its randomness comes from a
// seed. The caller, called the driver, passes in inputs and requests. Each call updates the state and returns
// a list of effects, such as persist, send, append and truncate, which the driver must perform.
//
// Voters and observers have the same roles as in Kafka's QuorumState:
//   unattached   The node knows the epoch and may have voted, but does not follow a leader.
//   prospective  The voter is asking whether the others would vote for it (pre-vote).
//   candidate    The voter has started a new epoch and is asking for votes.
//   leader       The node leads until it resigns, loses its majority or learns of a newer epoch.
//   resigned     The node was the leader of this epoch, and is telling the voters that it has resigned.
//   follower     The node fetches from a known leader.
//
// Safety depends on the driver following these rules:
//   - It performs effects in order, and syncs a PersistElection to disk before it performs the next effect.
//   - It sends a response only after it has performed the effects that were returned with that response.
//   - On a follower, it flushes the fetched records before the next fetch, because the fetch offset
//     acknowledges them. An observer that cannot become a voter acknowledges nothing and need not wait.
//
// Raft itself interprets the requests and the responses of other nodes. Its base class performs the transitions
// between roles, and steps.h has the inputs and the effects. The scenarios in testdata/ show the protocol at work.
//
// The class is not thread-safe. It must be used on the lane of the metadata log. All times are milliseconds
// on a monotonic clock.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "broker/raft/config.h"
#include "broker/raft/messages.h"
#include "broker/raft/role_machine.h"
#include "broker/raft/steps.h"

namespace dohle::raft {

class Raft : public RoleMachine {
 public:
  explicit Raft(RaftConfig config) : RoleMachine(std::move(config)) {}

  // Applies `input` and returns the effects that the driver must perform.
  Effects Step(const Input& input, int64_t now_ms);

  // ---- Handlers for requests from other nodes. The leader also uses fetches to verify that it still has a
  // majority (check-quorum).
  ResponseWithEffects<VoteResponse> Vote(const VoteRequest& request, int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> BeginQuorumEpoch(const BeginQuorumEpochRequest& request,
                                                            int64_t now_ms);
  ResponseWithEffects<QuorumEpochResponse> EndQuorumEpoch(const EndQuorumEpochRequest& request,
                                                          int64_t now_ms);
  ResponseWithEffects<FetchResponse> Fetch(const FetchRequest& request, int64_t now_ms);
  // Returns a response without an error if this node may serve the FetchSnapshot request. It does not check
  // that the snapshot exists. The request counts as contact with the replica for check-quorum.
  FetchResponse ValidateFetchSnapshot(const FetchSnapshotRequest& request, int64_t now_ms);

 private:
  // ---- Responses
  using RoleMachine::On;
  void On(const VoteResponseReceived& received);
  void On(const BeginQuorumEpochResponseReceived& received);
  void On(const EndQuorumEpochResponseReceived& received);
  void On(const FetchResponseReceived& received);
  void On(const FetchSnapshotResponseReceived& received);
  // Applies the leader and epoch that every response carries. Returns false if the response is an error or
  // belongs to another epoch, so that the rest of it must be ignored.
  bool ApplyResponseHeader(NodeId from, RaftError error, const KnownLeader& leader);

  // ---- Requests
  VoteResponse DecideVote(const VoteRequest& request);
  // Validates the claim of a BeginQuorumEpoch or EndQuorumEpoch request, and follows `leader` if it is valid.
  RaftError LearnFromRequest(KnownLeader leader, const std::optional<ReplicaKey>& recipient);
  // Returns the fields that the responses to Fetch and FetchSnapshot have in common.
  FetchResponse LeaderResponse(RaftError error) const;
};

}  // namespace dohle::raft
