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

using metadata::QuorumApi;

template <typename Request, typename Response>
using QuorumMethod = env::Task<Response> (QuorumApi::*)(const Request&, int16_t version);

template <typename Request, typename Response>
env::Task<Response> CallQuorum(RequestContext& context, const Request& request, metadata::MetadataLog& log,
                               QuorumMethod<Request, Response> method) {
  context.AllowNext();
  if constexpr (Request::kApiKey == kafka::ApiKey::kFetch)
    context.CountFetchBy(ReplicaIdOf(request, context.api_version));
  QuorumApi* quorum = log.quorum_api();
  if (quorum == nullptr) {
    Response failed;
    failed.error_code = Code(kafka::ErrorCode::kNotLeaderOrFollower);
    co_return failed;
  }
  co_return co_await (quorum->*method)(request, context.api_version);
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

// Adds an API whose handler only calls `method`.
template <typename Request, typename Response>
ApiTable::Row& AddQuorumCall(ApiTable& table, Route route, kafka::VersionRange versions,
                             PermissionFor<Request, Response> permission,
                             QuorumMethod<Request, Response> method, metadata::MetadataLog& log) {
  return table.Add(route, versions, permission, &CallQuorum<Request, Response>, log, method);
}

}  // namespace

void AddQuorumApis(ApiTable& table, metadata::MetadataLog& log) {
  const OnCluster node(AclOperation::kClusterAction);
  const OnCluster alter(AclOperation::kAlter);
  AddQuorumCall(table, Route::kLocal, {0, 2}, node, &QuorumApi::Vote, log);
  AddQuorumCall(table, Route::kLocal, {0, 1}, node, &QuorumApi::BeginQuorumEpoch, log);
  AddQuorumCall(table, Route::kLocal, {0, 1}, node, &QuorumApi::EndQuorumEpoch, log);
  AddQuorumCall(table, Route::kLocal, {0, 1}, node, &QuorumApi::FetchSnapshot, log);
  AddQuorumCall(table, Route::kActiveController, {0, 1}, alter, &QuorumApi::AddRaftVoter, log);
  AddQuorumCall(table, Route::kActiveController, {0, 0}, alter, &QuorumApi::RemoveRaftVoter, log);
  AddQuorumCall(table, Route::kLocal, {0, 0}, node, &QuorumApi::UpdateRaftVoter, log);
  // On broker listeners, Fetch reads partitions instead. See fetch.h.
  AddQuorumCall(table, Route::kLocal, {4, 18}, {node, &RefuseMetadataFetch}, &QuorumApi::Fetch, log)
      .listeners = kafka::kOnController;
}

}  // namespace dohle::server
