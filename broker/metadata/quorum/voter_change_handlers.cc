// Handles the requests that change the voter set (KIP-853). See quorum_api.h.
#include <utility>

#include "broker/metadata/quorum/quorum_member.h"
#include "broker/metadata/quorum_api.h"
#include "lib/kafka/messages/add_raft_voter_response.h"
#include "lib/kafka/messages/remove_raft_voter_response.h"

namespace dohle::metadata {
namespace {

using raft::RaftError;

constexpr int32_t kChangeTimeoutMs = 30'000;

using Checked = env::OneShot<StatusOr<kafka::VersionRange>>;

env::Task<void> RequestKraftVersion(QuorumPeers* peers, env::Endpoint of, std::shared_ptr<Checked> checked,
                                    env::RunningTasks::Hold) {
  StatusOr<kafka::VersionRange> range =
      co_await peers->SupportedFeature(std::move(of), std::string(kKraftVersion));
  checked->Set(std::move(range));
}

template <typename Response>
Response ChangeResponse(RaftError error, std::string message) {
  Response response = ErrorResponse<Response>(error);
  response.error_message.reset();
  if (error != RaftError::kNone) response.error_message = kafka::Text(std::move(message));
  return response;
}

struct CheckResult {
  RaftError error = RaftError::kNone;
  std::string message;  // Empty if MessageOf() describes the error.
};

std::string MessageOf(RaftError error, const raft::ReplicaKey& voter) {
  switch (error) {
    case RaftError::kNotLeaderOrFollower:
      return "This node is not the leader of the metadata quorum.";
    case RaftError::kUnsupportedVersion:
      return "The set of voters cannot be changed while kraft.version is 0. Upgrade kraft.version first.";
    case RaftError::kDuplicateVoter:
      return fmt::format("The voter id {} is already part of the set of voters.", voter.id.value());
    case RaftError::kVoterNotFound:
      return fmt::format("Voter {} with directory id {} is not part of the set of voters.", voter.id.value(),
                         ToString(voter.directory_id));
    case RaftError::kRequestTimedOut:
      return "Another voter change is in progress, the voter is not caught up, or the change was not "
             "committed in time.";
    default:
      return "The requested change to the set of voters is not valid.";
  }
}

template <typename Response>
Response WrongCluster(const kafka::Text& given, const QuorumNames& names) {
  return ChangeResponse<Response>(
      RaftError::kInconsistentClusterId,
      fmt::format("The given id \"{}\" doesn't match the cluster id \"{}\"", given.view(), names.cluster_id));
}

// Checks that `voter` is not a voter yet, is reachable, and supports the current kraft.version.
env::Task<CheckResult> CheckNewVoter(QuorumMember& member, const raft::Voter& voter) {
  int16_t kraft_version = 0;
  {
    const env::LaneGuard in_lane = co_await member.lane().Enter();
    if (member.ended() || !member.raft().is_leader())
      co_return CheckResult{RaftError::kNotLeaderOrFollower, ""};
    if (member.raft().voters().Find(voter.key.id) != nullptr)
      co_return CheckResult{RaftError::kDuplicateVoter, ""};
    kraft_version = member.log().control().Latest().kraft_version;
    if (kraft_version < 1) co_return CheckResult{RaftError::kUnsupportedVersion, ""};
  }
  const std::optional<env::Endpoint> endpoint = member.names().AddressOf(voter.endpoints);
  if (!endpoint || member.peers() == nullptr) co_return CheckResult{RaftError::kInvalidRequest, ""};
  auto checked = std::make_shared<Checked>();
  env::Spawn(*member.options().executor,
             RequestKraftVersion(member.peers(), *endpoint, checked, member.tasks().Take()));
  const auto range = co_await checked->WaitForever();
  CheckResult result;
  if (!range->ok()) {
    result = {RaftError::kRequestTimedOut,
              fmt::format("Aborted add voter operation since the ApiVersions request to {} failed: {}",
                          env::ToString(*endpoint), Message(range->status()))};
  } else if (!(*range)->contains(kraft_version)) {
    result = {RaftError::kInvalidRequest,
              fmt::format("Aborted add voter operation since the new voter does not support kraft.version {}",
                          kraft_version)};
  }
  co_return result;
}

// Starts a voter change. If `until_committed` is true, waits up to `timeout_ms` for the change to commit.
env::Task<RaftError> ChangeVoters(QuorumMember& member, raft::VoterChange change, bool until_committed,
                                  int32_t timeout_ms = kChangeTimeoutMs) {
  QuorumMember::VoterChangeResult done;
  {
    const env::LaneGuard in_lane = co_await member.lane().Enter();
    if (member.ended()) co_return RaftError::kBrokerNotAvailable;
    raft::ResponseWithEffects<RaftError> begun = member.raft().ChangeVoters(change, member.NowMs());
    if (begun.response == RaftError::kNone) done = member.AwaitVoterChange();
    const Status performed = co_await member.Perform(std::move(begun.effects));
    if (!performed.ok()) co_return RaftError::kUnknownServerError;
    if (done == nullptr) co_return begun.response;
  }
  if (!until_committed) co_return RaftError::kNone;
  const std::optional<RaftError> outcome = co_await done->WaitFor(absl::Milliseconds(timeout_ms));
  co_return outcome.value_or(RaftError::kRequestTimedOut);
}

}  // namespace

env::Task<kafka::AddRaftVoterResponse> HandleAddRaftVoter(QuorumMember& member,
                                                          const kafka::AddRaftVoterRequest& request,
                                                          int16_t) {
  using Response = kafka::AddRaftVoterResponse;
  const env::RunningTasks::Hold hold = member.tasks().Take();
  if (!member.names().IsOwnCluster(request.cluster_id))
    co_return WrongCluster<Response>(*request.cluster_id, member.names());
  const std::optional<raft::Voter> voter = FromWire(request, member.names());
  if (!voter) {
    co_return ChangeResponse<Response>(
        RaftError::kInvalidRequest,
        "Add voter request didn't include a valid voter with an endpoint for the "
        "controllers' listener");
  }
  CheckResult result = co_await CheckNewVoter(member, *voter);
  if (result.error == RaftError::kNone) {
    const int32_t timeout_ms = request.timeout_ms > 0 ? request.timeout_ms : kChangeTimeoutMs;
    const raft::VoterChange add = raft::AddVoterRequest{*voter};
    result.error = co_await ChangeVoters(member, add, request.ack_when_committed, timeout_ms);
  }
  if (result.message.empty()) result.message = MessageOf(result.error, voter->key);
  co_return ChangeResponse<Response>(result.error, std::move(result.message));
}

env::Task<kafka::RemoveRaftVoterResponse> HandleRemoveRaftVoter(QuorumMember& member,
                                                                const kafka::RemoveRaftVoterRequest& request,
                                                                int16_t) {
  using Response = kafka::RemoveRaftVoterResponse;
  const env::RunningTasks::Hold hold = member.tasks().Take();
  if (!member.names().IsOwnCluster(request.cluster_id))
    co_return WrongCluster<Response>(*request.cluster_id, member.names());
  const raft::ReplicaKey voter{NodeId(request.voter_id), request.voter_directory_id};
  if (request.voter_id < 0 || request.voter_directory_id.is_zero()) {
    co_return ChangeResponse<Response>(RaftError::kInvalidRequest,
                                       "Remove voter request didn't include a valid voter");
  }
  const raft::VoterChange remove = raft::RemoveVoterRequest{voter};
  const RaftError error = co_await ChangeVoters(member, remove, /*until_committed=*/true);
  co_return ChangeResponse<Response>(error, MessageOf(error, voter));
}

env::Task<kafka::UpdateRaftVoterResponse> HandleUpdateRaftVoter(QuorumMember& member,
                                                                const kafka::UpdateRaftVoterRequest& request,
                                                                int16_t) {
  const env::RunningTasks::Hold hold = member.tasks().Take();
  const std::optional<raft::Voter> voter = FromWire(request, member.names());
  raft::KnownLeader leader;
  RaftError error = RaftError::kNone;
  {
    const env::LaneGuard in_lane = co_await member.lane().Enter();
    leader = member.Leader();
    error = member.raft().CheckLeadership(LeaderEpoch(request.current_leader_epoch));
  }
  if (!member.names().IsOwnCluster(request.cluster_id)) error = RaftError::kInconsistentClusterId;
  if (error == RaftError::kNone && !voter) error = RaftError::kInvalidRequest;
  if (error == RaftError::kNone) {
    const raft::VoterChange update = raft::UpdateVoterRequest{*voter};
    // The response does not wait for the commit. The voter resumes fetching only after the response, and the
    // commit may depend on that fetch.
    error = co_await ChangeVoters(member, update, /*until_committed=*/false);
  }
  auto response = ErrorResponse<kafka::UpdateRaftVoterResponse>(error);
  response.current_leader.leader_id = leader.id.value();
  response.current_leader.leader_epoch = leader.epoch.value();
  if (const std::optional<env::Endpoint> endpoint = member.names().AddressOf(leader.endpoints)) {
    response.current_leader.host = kafka::Text::Copy(endpoint->host);
    response.current_leader.port = endpoint->port;
  }
  co_return response;
}

env::Task<Status> HandleRaiseKraftVersion(QuorumMember& member, int16_t level, bool validate_only) {
  const raft::RaiseKraftVersionRequest request{level, validate_only};
  const env::RunningTasks::Hold hold = member.tasks().Take();
  const RaftError error = co_await ChangeVoters(member, request, /*until_committed=*/true);
  switch (error) {
    case RaftError::kNone:
      co_return OkStatus();
    case RaftError::kVoterNotFound:
      co_return FailedPreconditionError(
          "Not all voters have reported their directory ids to the active controller yet.");
    case RaftError::kUnsupportedVersion:
      co_return FailedPreconditionError("Not all voters support this version.");
    case RaftError::kRequestTimedOut:
      co_return MakeStatus(StatusCode::kDeadlineExceeded,
                           "another voter change is in progress, or this change was not committed in time");
    default:
      co_return UnavailableError("this node is not the active controller");
  }
}

}  // namespace dohle::metadata
