// Handles the requests of elections, and reports the state of the log. See quorum_api.h.
#include <utility>

#include "broker/metadata/quorum/quorum_member.h"
#include "broker/metadata/quorum_api.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::metadata {
namespace {

using raft::RaftError;

template <typename Request>
using EpochHandler = raft::ResponseWithEffects<raft::QuorumEpochResponse> (raft::Raft::*)(const Request&,
                                                                                          int64_t);

template <typename Response, typename WireRequest, typename Request>
env::Task<Response> HandleEpochRequest(QuorumMember& member, const WireRequest& wire, int16_t version,
                                       EpochHandler<Request> handle) {
  const env::RunningTasks::Hold hold = member.tasks().Take();
  Request request;
  const RaftError invalid = ParseRequest(wire, member.names(), &request);
  if (invalid != RaftError::kNone) co_return ErrorResponse<Response>(invalid);
  const env::LaneGuard in_lane = co_await member.lane().Enter();
  if (member.ended()) co_return ErrorResponse<Response>(RaftError::kBrokerNotAvailable);
  auto result = (member.raft().*handle)(request, member.NowMs());
  const Status performed = co_await member.Perform(std::move(result.effects));
  if (!performed.ok()) co_return ErrorResponse<Response>(RaftError::kUnknownServerError);
  co_return ToWire<Response>(result.response, version, member.names());
}

}  // namespace

env::Task<kafka::VoteResponse> HandleVote(QuorumMember& member, const kafka::VoteRequest& request,
                                          int16_t version) {
  using Response = kafka::VoteResponse;
  const env::RunningTasks::Hold hold = member.tasks().Take();
  raft::VoteRequest vote;
  const RaftError invalid = ParseRequest(request, member.names(), &vote);
  if (invalid != RaftError::kNone) co_return ErrorResponse<Response>(invalid);
  const env::LaneGuard in_lane = co_await member.lane().Enter();
  if (member.ended()) co_return ErrorResponse<Response>(RaftError::kBrokerNotAvailable);
  // A node that may have lost records cannot judge whether the candidate has all committed ones. It responds like
  // a node with a new directory id, so that the candidate does not wait for its vote.
  if (member.log().repair().abstains()) {
    const raft::VoteResponse abstention{
        RaftError::kInvalidVoterKey, {kNoNode, member.raft().epoch(), {}}, false};
    co_return ToWire(abstention, version, member.names());
  }
  raft::ResponseWithEffects<raft::VoteResponse> result = member.raft().Vote(vote, member.NowMs());
  const Status performed = co_await member.Perform(std::move(result.effects));
  if (!performed.ok()) co_return ErrorResponse<Response>(RaftError::kUnknownServerError);
  if (result.response.granted && !vote.pre_vote) {
    if (DOHLE_RULE(leave_older_epoch)) DOHLE_CHECK(member.raft().election().voted == vote.candidate);
    const bool stored = co_await member.StoreElection();
    if (!stored) co_return ErrorResponse<Response>(RaftError::kUnknownServerError);
  }
  co_return ToWire(result.response, version, member.names());
}

env::Task<kafka::BeginQuorumEpochResponse> HandleBeginQuorumEpoch(
    QuorumMember& member, const kafka::BeginQuorumEpochRequest& request, int16_t version) {
  return HandleEpochRequest<kafka::BeginQuorumEpochResponse>(member, request, version,
                                                             &raft::Raft::BeginQuorumEpoch);
}

env::Task<kafka::EndQuorumEpochResponse> HandleEndQuorumEpoch(QuorumMember& member,
                                                              const kafka::EndQuorumEpochRequest& request,
                                                              int16_t version) {
  return HandleEpochRequest<kafka::EndQuorumEpochResponse>(member, request, version,
                                                           &raft::Raft::EndQuorumEpoch);
}

env::Task<std::optional<recovery::Report>> ReportLog(QuorumMember& member) {
  const env::LaneGuard in_lane = co_await member.lane().Enter();
  if (member.ended()) co_return std::nullopt;
  recovery::Report report = member.log().Report();
  report.leads = member.raft().is_leader();
  co_return report;
}

}  // namespace dohle::metadata
