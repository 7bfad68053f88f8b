// Sends the Vote, BeginQuorumEpoch and EndQuorumEpoch requests of the Raft state machine, and converts the
// outcome of each into the input that the state machine expects (KIP-595, KIP-996).
//
// The functions must be called on the executor of `peers`, outside of any lane. All arguments that are passed
// by reference must outlive the returned task.
#pragma once

#include "broker/metadata/quorum/quorum_peers.h"
#include "broker/metadata/quorum/wire_format.h"
#include "broker/raft/raft.h"

namespace dohle::metadata {

struct ElectionOutcome {
  raft::Input input;       // The response, or raft::RequestFailed.
  bool peer_died = false;  // True if no connection could be opened, or if `peers` was already closed.
};

env::Task<ElectionOutcome> SendElectionRequest(QuorumPeers& peers, const QuorumNames& names, env::Endpoint to,
                                               const raft::SendVote& send);
env::Task<ElectionOutcome> SendElectionRequest(QuorumPeers& peers, const QuorumNames& names, env::Endpoint to,
                                               const raft::SendBeginQuorumEpoch& send);
env::Task<ElectionOutcome> SendElectionRequest(QuorumPeers& peers, const QuorumNames& names, env::Endpoint to,
                                               const raft::SendEndQuorumEpoch& send);

}  // namespace dohle::metadata
