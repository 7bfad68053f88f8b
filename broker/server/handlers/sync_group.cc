#include "broker/server/handlers/sync_group.h"

#include "broker/coordinator/group_coordinator.h"
#include "broker/server/api/services.h"
#include "broker/server/network/request_context.h"
#include "lib/env/env.h"
#include "lib/kafka/messages/sync_group_request.h"
#include "lib/kafka/messages/sync_group_response.h"

namespace dohle::server {

env::Task<kafka::SyncGroupResponse> SyncGroupHandler::Handle(RequestContext& context,
                                                             const kafka::SyncGroupRequest& request) {
  context.AllowNext();
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  // The time is recorded as remote time, because it is spent waiting for other members.
  const env::Clock& clock = context.services.env.clock;
  const env::MonotonicTime began = clock.Now();
  auto response = co_await context.services.groups.SyncGroup(request, context.api_version,
                                                             context.discard_request, origin);
  context.remote_us = absl::ToInt64Microseconds(clock.Now() - began);
  co_return response;
}

}  // namespace dohle::server
