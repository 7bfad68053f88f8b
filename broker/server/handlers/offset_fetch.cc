#include "broker/server/handlers/offset_fetch.h"

#include "broker/coordinator/group_coordinator.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/api/services.h"
#include "broker/server/network/request_context.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"

namespace dohle::server {

env::Task<kafka::OffsetFetchResponse> OffsetFetchHandler::Handle(RequestContext& context,
                                                                 const kafka::OffsetFetchRequest& request) {
  const coordinator::TopicFilter all;
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  co_return co_await context.services.groups.OffsetFetch(request, context.api_version, all, all, may_hold);
}

}  // namespace dohle::server
