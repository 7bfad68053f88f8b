// Handles the requests that change the voter set (KIP-853). The functions have the contract of the QuorumApi
// and MetadataLog methods with the same names, and `member` must outlive the returned task.
#pragma once

#include "broker/metadata/quorum/quorum_member.h"
#include "lib/kafka/messages/add_raft_voter_response.h"
#include "lib/kafka/messages/remove_raft_voter_response.h"

namespace dohle::metadata {

env::Task<kafka::AddRaftVoterResponse> HandleAddRaftVoter(QuorumMember& member,
                                                          const kafka::AddRaftVoterRequest& request);
env::Task<kafka::RemoveRaftVoterResponse> HandleRemoveRaftVoter(QuorumMember& member,
                                                                const kafka::RemoveRaftVoterRequest& request);
env::Task<kafka::UpdateRaftVoterResponse> HandleUpdateRaftVoter(QuorumMember& member,
                                                                const kafka::UpdateRaftVoterRequest& request);
env::Task<Status> HandleRaiseKraftVersion(QuorumMember& member, raft::RaiseKraftVersionRequest request);

}  // namespace dohle::metadata
