#include "broker/server/handlers/quorum_apis.h"

#include "broker/metadata/quorum_api.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/fetch/fetch_authorization.h"
#include "broker/server/fetch/fetch_session_use.h"
#include "lib/kafka/messages/add_raft_voter_request.h"
#include "lib/kafka/messages/add_raft_voter_response.h"
#include "lib/kafka/messages/begin_quorum_epoch_request.h"
#include "lib/kafka/messages/begin_quorum_epoch_response.h"
#include "lib/kafka/messages/end_quorum_epoch_request.h"
#include "lib/kafka/messages/end_quorum_epoch_response.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/messages/fetch_snapshot_request.h"
#include "lib/kafka/messages/fetch_snapshot_response.h"
#include "lib/kafka/messages/remove_raft_voter_request.h"
#include "lib/kafka/messages/remove_raft_voter_response.h"
#include "lib/kafka/messages/update_raft_voter_request.h"
#include "lib/kafka/messages/update_raft_voter_response.h"
#include "lib/kafka/messages/vote_request.h"
#include "lib/kafka/messages/vote_response.h"

namespace dohle::server {
namespace {

template <typename Request, typename Response>
using QuorumFunction = env::Task<Response> (*)(metadata::QuorumMember&, const Request&, int16_t version);

template <typename Request, typename Response>
env::Task<Response> CallQuorum(RequestContext& context, const Request& request, metadata::MetadataLog& log,
                               QuorumFunction<Request, Response> handle) {
  context.AllowNext();
  if constexpr (Request::kApiKey == kafka::ApiKey::kFetch)
    context.CountFetchBy(ReplicaIdOf(request, context.api_version));
  metadata::QuorumMember* quorum = log.quorum_api();
  if (quorum == nullptr) {
    Response failed;
    failed.error_code = Code(kafka::ErrorCode::kNotLeaderOrFollower);
    co_return failed;
  }
  co_return co_await handle(*quorum, request, context.api_version);
}

// Like Apache Kafka's, this response repeats the error for each partition only if topics have names.
kafka::FetchResponse RefuseMetadataFetch(RequestContext& context, const kafka::FetchRequest& request,
                                         kafka::ErrorCode refusal) {
  constexpr int16_t kLastVersionWithTopicNames = 12;
  kafka::FetchResponse response;
  if (context.api_version <= kLastVersionWithTopicNames) response = RefuseFollower(context, request, refusal);
  response.error_code = Code(refusal);
  return response;
}

// Adds an API whose handler only calls `handle`.
template <typename Request, typename Response>
ApiTable::Row& AddQuorumCall(ApiTable& table, Route route, kafka::VersionRange versions,
                             PermissionFor<Request, Response> permission,
                             QuorumFunction<Request, Response> handle, metadata::MetadataLog& log) {
  return table.Add(route, versions, permission, &CallQuorum<Request, Response>, log, handle);
}

}  // namespace

void AddQuorumApis(ApiTable& table, metadata::MetadataLog& log) {
  const OnCluster node(AclOperation::kClusterAction);
  const OnCluster alter(AclOperation::kAlter);
  AddQuorumCall(table, Route::kLocal, {0, 2}, node, &metadata::HandleVote, log);
  AddQuorumCall(table, Route::kLocal, {0, 1}, node, &metadata::HandleBeginQuorumEpoch, log);
  AddQuorumCall(table, Route::kLocal, {0, 1}, node, &metadata::HandleEndQuorumEpoch, log);
  AddQuorumCall(table, Route::kLocal, {0, 1}, node, &metadata::HandleFetchSnapshot, log);
  AddQuorumCall(table, Route::kActiveController, {0, 1}, alter, &metadata::HandleAddRaftVoter, log);
  AddQuorumCall(table, Route::kActiveController, {0, 0}, alter, &metadata::HandleRemoveRaftVoter, log);
  AddQuorumCall(table, Route::kLocal, {0, 0}, node, &metadata::HandleUpdateRaftVoter, log);
  // On broker listeners, Fetch reads partitions instead. See fetch.h.
  AddQuorumCall(table, Route::kLocal, {4, 18}, {node, &RefuseMetadataFetch}, &metadata::HandleFetch, log)
      .listeners = kafka::kOnController;
}

}  // namespace dohle::server
