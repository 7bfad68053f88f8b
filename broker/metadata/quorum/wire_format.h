// Converts between the Kafka protocol messages of the metadata quorum and the plain values in raft/messages.h
// (KIP-595, KIP-630, KIP-853, KIP-996, KIP-1166). The functions are pure.
//
// FromWire() returns nullopt if a message is malformed, if it is not about the metadata partition, or if it
// is a response with a top-level error. The FetchSnapshot overloads are an exception: they require exactly
// one partition, but do not check its topic name or index. The results own their strings.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/raft/messages.h"
#include "lib/env/transport.h"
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

// These two functions are the only conversions between raft's errors and Kafka's error codes. A code without
// a counterpart becomes kUnknownServerError.
int16_t ErrorCodeOf(raft::RaftError error);
raft::RaftError RaftErrorOf(int16_t code);

// Returns a response that has only the top-level error `error`.
template <typename Response>
Response ErrorResponse(raft::RaftError error) {
  Response response;
  response.error_code = ErrorCodeOf(error);
  return response;
}

// The names that identify this cluster and its controller listener in messages.
struct QuorumNames {
  std::string cluster_id;
  std::string listener;  // The controller listener. Endpoints that arrive without a name get this one.

  // Returns whether a request with the cluster ID `id` may be served. A missing ID on either side matches.
  bool IsOwnCluster(const std::optional<kafka::Text>& id) const {
    return !id || cluster_id.empty() || id->view() == cluster_id;
  }
  // Returns the address of the controller listener among a voter's `endpoints`. It falls back to the first
  // endpoint, and returns nullopt if there is none.
  std::optional<env::Endpoint> AddressOf(const std::vector<raft::VoterEndpoint>& endpoints) const;
};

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
// `Response` is BeginQuorumEpochResponse or EndQuorumEpochResponse. VoteResponse has the same fields too.
template <typename Response>
Response ToWire(const raft::QuorumEpochResponse& response, int16_t version, const QuorumNames& names);
template <typename Response>
std::optional<raft::QuorumEpochResponse> EpochFromWire(const Response& response, const QuorumNames& names);

// ---- Fetch `high_watermark` is the high watermark that the sender knows. The leader uses it to decide
// whether to respond immediately with a higher one (KIP-1166).
kafka::FetchRequest ToWire(const raft::FetchRequest& request, Offset high_watermark, int32_t max_wait_ms,
                           const QuorumNames& names);
// Also returns nullopt if the wait time, the fetch offset or the last fetched epoch is negative, or if the
// last fetched epoch is above the current leader epoch. A current leader epoch of -1 is therefore rejected.
std::optional<raft::FetchRequest> FromWire(const kafka::FetchRequest& request);
kafka::FetchResponse ToWire(const raft::FetchResponse& response, Offset log_start_offset, std::string records,
                            int16_t version, const QuorumNames& names);
std::optional<raft::FetchResponse> FromWire(const kafka::FetchResponse& response, const QuorumNames& names);
// Returns a view of the records in `response`, which FromWire() must have accepted.
std::string_view RecordsOf(const kafka::FetchResponse& response);

// ---- FetchSnapshot
kafka::FetchSnapshotRequest ToWire(const raft::FetchSnapshotRequest& request, uint64_t position,
                                   int32_t max_bytes, const QuorumNames& names);
std::optional<raft::FetchSnapshotRequest> FromWire(const kafka::FetchSnapshotRequest& request);
// Returns a response that has the error and the leader of `response`, but no snapshot data yet.
kafka::FetchSnapshotResponse SnapshotToWire(const raft::FetchResponse& response, int16_t version,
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

// Checks the cluster ID of `request` and converts it into `*parsed`. Returns the top-level error with which
// the request must be refused, or kNone.
template <typename WireRequest, typename Request>
raft::RaftError ParseRequest(const WireRequest& request, const QuorumNames& names, Request* parsed) {
  if (!names.IsOwnCluster(request.cluster_id)) return raft::RaftError::kInconsistentClusterId;
  std::optional<Request> converted = FromWire(request);
  if (!converted) return raft::RaftError::kInvalidRequest;
  *parsed = *std::move(converted);
  return raft::RaftError::kNone;
}

}  // namespace dohle::metadata
