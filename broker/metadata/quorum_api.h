// These functions handle the requests that other voters, observers and administrators send to this member of
// the metadata quorum (KIP-595, KIP-630, KIP-853). They take and return Kafka protocol messages, and they
// report errors in the response. `version` is the API version of the request. Fields that this version lacks
// have their default values, and the response contains only what this version can represent.
//
// `member` comes from MetadataLog::quorum_api(). The functions may be called on any executor, but not from
// inside a lane. The member and the request must outlive the returned task. The sources are in quorum/.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/declarations.h"
#include "lib/recovery/messages.h"

namespace dohle::metadata {

class QuorumMember;

// Describes this node's log, even without a leader. Returns nothing once the log has stopped or failed.
env::Task<std::optional<recovery::Report>> ReportLog(QuorumMember& member);

env::Task<kafka::VoteResponse> HandleVote(QuorumMember& member, const kafka::VoteRequest& request,
                                          int16_t version);
env::Task<kafka::BeginQuorumEpochResponse> HandleBeginQuorumEpoch(
    QuorumMember& member, const kafka::BeginQuorumEpochRequest& request, int16_t version);
env::Task<kafka::EndQuorumEpochResponse> HandleEndQuorumEpoch(QuorumMember& member,
                                                              const kafka::EndQuorumEpochRequest& request,
                                                              int16_t version);
// Serves only partition 0 of `__cluster_metadata`. Waits up to `max_wait_ms` for new records or for a
// higher high watermark.
env::Task<kafka::FetchResponse> HandleFetch(QuorumMember& member, const kafka::FetchRequest& request,
                                            int16_t version);
env::Task<kafka::FetchSnapshotResponse> HandleFetchSnapshot(QuorumMember& member,
                                                            const kafka::FetchSnapshotRequest& request,
                                                            int16_t version);
// AddRaftVoter waits until the change is committed, unless `ack_when_committed` is false.
// RemoveRaftVoter always waits for the commit, and UpdateRaftVoter never does. After REQUEST_TIMED_OUT,
// the change may still be committed.
env::Task<kafka::AddRaftVoterResponse> HandleAddRaftVoter(QuorumMember& member,
                                                          const kafka::AddRaftVoterRequest& request,
                                                          int16_t version);
env::Task<kafka::RemoveRaftVoterResponse> HandleRemoveRaftVoter(QuorumMember& member,
                                                                const kafka::RemoveRaftVoterRequest& request,
                                                                int16_t version);
env::Task<kafka::UpdateRaftVoterResponse> HandleUpdateRaftVoter(QuorumMember& member,
                                                                const kafka::UpdateRaftVoterRequest& request,
                                                                int16_t version);
// Implements MetadataLog::RaiseKraftVersion().
env::Task<Status> HandleRaiseKraftVersion(QuorumMember& member, int16_t level, bool validate_only);

}  // namespace dohle::metadata
