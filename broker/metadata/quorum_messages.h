// Converts between the Kafka protocol messages of the metadata quorum and the plain values in raft/messages.h
// (KIP-595, KIP-630, KIP-853, KIP-996, KIP-1166). The functions are pure.
//
// FromWire() returns nullopt if a message is malformed, if it is not about the metadata partition, or if it
// is a response with a top-level error. The results own their strings.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/raft/messages.h"
#include "broker/raft/raft.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/add_raft_voter_request.h"
#include "lib/kafka/messages/begin_quorum_epoch_request.h"
#include "lib/kafka/messages/begin_quorum_epoch_response.h"
#include "lib/kafka/messages/end_quorum_epoch_request.h"
#include "lib/kafka/messages/end_quorum_epoch_response.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/messages/fetch_snapshot_request.h"
#include "lib/kafka/messages/fetch_snapshot_response.h"
#include "lib/kafka/messages/remove_raft_voter_request.h"
#include "lib/kafka/messages/update_raft_voter_request.h"
#include "lib/kafka/messages/update_raft_voter_response.h"
#include "lib/kafka/messages/vote_request.h"
#include "lib/kafka/messages/vote_response.h"

namespace dohle::metadata {

inline constexpr std::string_view kMetadataTopic = "__cluster_metadata";

kafka::ErrorCode ErrorCodeOf(raft::RaftError error);
raft::RaftError RaftErrorOf(int16_t code);

// The names that identify this cluster and its controller listener in messages.
struct QuorumNames {
  std::string cluster_id;
  std::string listener;  // The controller listener. Endpoints that arrive without a name get this one.
};

// Returns the endpoint that is named `listener`, or else the first one. Returns null if `endpoints` is empty.
const raft::VoterEndpoint* FindListener(const std::vector<raft::VoterEndpoint>& endpoints,
                                        std::string_view listener);

// ---- Vote
kafka::VoteRequest ToWire(const raft::VoteRequest& request, const QuorumNames& names);
std::optional<raft::VoteRequest> FromWire(const kafka::VoteRequest& request);
kafka::VoteResponse ToWire(const raft::VoteResponse& response, int16_t version, const QuorumNames& names);
std::optional<raft::VoteResponse> FromWire(const kafka::VoteResponse& response, const QuorumNames& names);

// ---- BeginQuorumEpoch, EndQuorumEpoch
kafka::BeginQuorumEpochRequest ToWire(const raft::BeginQuorumEpochRequest& request, const QuorumNames& names);
std::optional<raft::BeginQuorumEpochRequest> FromWire(const kafka::BeginQuorumEpochRequest& request);
kafka::EndQuorumEpochRequest ToWire(const raft::EndQuorumEpochRequest& request, const QuorumNames& names);
std::optional<raft::EndQuorumEpochRequest> FromWire(const kafka::EndQuorumEpochRequest& request);
// `Response` is BeginQuorumEpochResponse or EndQuorumEpochResponse.
template <typename Response>
Response ToWire(const raft::QuorumEpochResponse& response, int16_t version, const QuorumNames& names);
template <typename Response>
std::optional<raft::QuorumEpochResponse> EpochFromWire(const Response& response, const QuorumNames& names);

// ---- Fetch
struct FetchLimits {
  int32_t max_wait_ms = 0;
  int32_t max_bytes = 1 << 20;  // controller.quorum.fetch.max.bytes
};
kafka::FetchRequest ToWire(const raft::FetchRequest& request, Offset high_watermark,
                           const FetchLimits& limits, const QuorumNames& names);
// Also returns nullopt if the offset or the epochs of the request are impossible.
std::optional<raft::FetchRequest> FromWire(const kafka::FetchRequest& request);
kafka::FetchResponse ToWire(const raft::FetchDecision& decision, Offset log_start_offset, std::string records,
                            int16_t version, const QuorumNames& names);
std::optional<raft::FetchResponse> FromWire(const kafka::FetchResponse& response, const QuorumNames& names);
// Returns a view of the records in `response`, which FromWire() must have accepted.
std::string_view RecordsOf(const kafka::FetchResponse& response);

// ---- FetchSnapshot
kafka::FetchSnapshotRequest ToWire(const raft::FetchSnapshotRequest& request, uint64_t position,
                                   int32_t max_bytes, const QuorumNames& names);
std::optional<raft::FetchSnapshotRequest> FromWire(const kafka::FetchSnapshotRequest& request);
// Returns a response that has the error and the leader of `decision`, but no snapshot data yet.
kafka::FetchSnapshotResponse SnapshotToWire(const raft::FetchDecision& decision, int16_t version,
                                            const QuorumNames& names);
// Returns the error and the leader of `response`. The caller extracts the snapshot data.
std::optional<raft::FetchResponse> FromWire(const kafka::FetchSnapshotResponse& response,
                                            const QuorumNames& names);

// ---- AddRaftVoter, RemoveRaftVoter, UpdateRaftVoter
//
// FromWire() returns nullopt if the voter lacks an ID, a directory ID or an endpoint for the controller
// listener.
std::optional<raft::Voter> FromWire(const kafka::AddRaftVoterRequest& request, const QuorumNames& names);
// Returns a request that the leader answers as soon as it has appended the change, without waiting for the
// commit (KIP-1186).
kafka::AddRaftVoterRequest AdditionToWire(const raft::Voter& voter, const QuorumNames& names);
kafka::RemoveRaftVoterRequest RemovalToWire(const raft::ReplicaKey& voter, const QuorumNames& names);
kafka::UpdateRaftVoterRequest ToWire(const raft::Voter& voter, LeaderEpoch epoch, const QuorumNames& names);
std::optional<raft::Voter> FromWire(const kafka::UpdateRaftVoterRequest& request, const QuorumNames& names);

}  // namespace dohle::metadata
