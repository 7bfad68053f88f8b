#include "broker/metadata/quorum/election_requests.h"

#include <utility>

namespace dohle::metadata {
namespace {

constexpr int16_t kFirstVersionWithPreVote = 2;

ElectionOutcome FailedOutcome(NodeId to, const Status& status) {
  return {raft::RequestFailed{to}, absl::IsUnavailable(status)};
}

template <typename WireResponse, typename Received, typename Send>
env::Task<ElectionOutcome> SendEpochRequest(QuorumPeers& peers, const QuorumNames& names, env::Endpoint to,
                                            const Send& send) {
  auto request = ToWire(send.request, names);
  const auto reply = co_await peers.Call<WireResponse>(std::move(to), Traffic::kElection, std::move(request));
  std::optional<raft::QuorumEpochResponse> response;
  if (reply.ok()) response = EpochFromWire(reply->message, names);
  if (!response) co_return FailedOutcome(send.to.id, reply.status());
  co_return ElectionOutcome{Received{send.to, *std::move(response)}};
}

}  // namespace

env::Task<ElectionOutcome> SendElectionRequest(QuorumPeers& peers, const QuorumNames& names, env::Endpoint to,
                                               const raft::SendVote& send) {
  kafka::VoteRequest request = ToWire(send.request, names);
  kafka::VersionRange versions = kafka::VoteRequest::kVersions;
  if (send.request.pre_vote) versions.min = kFirstVersionWithPreVote;
  const auto reply = co_await peers.Call<kafka::VoteResponse>(std::move(to), Traffic::kElection,
                                                              std::move(request), versions);
  std::optional<raft::VoteResponse> response;
  if (reply.ok()) response = FromWire(reply->message, names);
  if (send.request.pre_vote && absl::IsUnimplemented(reply.status())) {
    response = raft::VoteResponse{raft::RaftError::kUnsupportedVersion, {}, false};
  }
  if (!response) co_return FailedOutcome(send.to.id, reply.status());
  co_return ElectionOutcome{raft::VoteResponseReceived{send.to, send.request, *std::move(response)}};
}

env::Task<ElectionOutcome> SendElectionRequest(QuorumPeers& peers, const QuorumNames& names, env::Endpoint to,
                                               const raft::SendBeginQuorumEpoch& send) {
  return SendEpochRequest<kafka::BeginQuorumEpochResponse, raft::BeginQuorumEpochResponseReceived>(
      peers, names, std::move(to), send);
}

env::Task<ElectionOutcome> SendElectionRequest(QuorumPeers& peers, const QuorumNames& names, env::Endpoint to,
                                               const raft::SendEndQuorumEpoch& send) {
  return SendEpochRequest<kafka::EndQuorumEpochResponse, raft::EndQuorumEpochResponseReceived>(
      peers, names, std::move(to), send);
}

}  // namespace dohle::metadata
