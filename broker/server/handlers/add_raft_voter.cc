#include "broker/server/handlers/add_raft_voter.h"

#include "broker/metadata/metadata_log.h"
#include "broker/metadata/quorum_api.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/services.h"
#include "broker/server/network/request_context.h"
#include "lib/kafka/messages/add_raft_voter_request.h"
#include "lib/kafka/messages/add_raft_voter_response.h"

namespace dohle::server {

env::Task<kafka::AddRaftVoterResponse> AddRaftVoterHandler::Handle(
    RequestContext& context, const kafka::AddRaftVoterRequest& request) {
  context.AllowNext();
  metadata::QuorumApi* quorum = context.services.metadata_log.quorum_api();
  if (quorum == nullptr) {
    kafka::AddRaftVoterResponse nobody;
    nobody.error_code = Code(kafka::ErrorCode::kNotLeaderOrFollower);
    co_return nobody;
  }
  co_return co_await quorum->AddRaftVoter(request, context.api_version);
}

}  // namespace dohle::server
