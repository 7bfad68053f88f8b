#include "broker/server/handlers/offset_commit.h"

#include "broker/coordinator/group_coordinator.h"
#include "broker/server/api/services.h"
#include "broker/server/network/request_context.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"

namespace dohle::server {

env::Task<kafka::OffsetCommitResponse> OffsetCommitHandler::Handle(
    RequestContext& context, const kafka::OffsetCommitRequest& request) {
  const coordinator::TopicFilter all_topics;
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  co_return co_await context.services.groups.OffsetCommit(request, context.api_version, all_topics, origin);
}

}  // namespace dohle::server
