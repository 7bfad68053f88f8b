#include "broker/server/handlers/list_groups.h"

#include "broker/coordinator/group_coordinator.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/api/services.h"
#include "broker/server/network/request_context.h"
#include "lib/kafka/messages/list_groups_request.h"
#include "lib/kafka/messages/list_groups_response.h"

namespace dohle::server {

env::Task<kafka::ListGroupsResponse> ListGroupsHandler::Handle(RequestContext& context,
                                                               const kafka::ListGroupsRequest& request) {
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  co_return co_await context.services.groups.ListGroups(request, may_hold);
}

}  // namespace dohle::server
