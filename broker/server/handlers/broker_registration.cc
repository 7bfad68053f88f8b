#include "broker/server/handlers/broker_registration.h"

#include <utility>

#include "broker/controller/controller.h"
#include "broker/server/api/controller_call.h"
#include "broker/server/api/services.h"
#include "broker/server/network/request_context.h"
#include "broker/server/node/failure_detector.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/broker_registration_response.h"

namespace dohle::server {

env::Task<kafka::BrokerRegistrationResponse> BrokerRegistrationHandler::Handle(
    RequestContext& context, const kafka::BrokerRegistrationRequest& request) {
  context.AllowNext();
  auto done = co_await context.services.controller.RegisterBroker(request);
  // A restarted broker need not wait for its old session to expire if the old process has disconnected.
  if (done.ok() && done->error_code == Code(kafka::ErrorCode::kDuplicateBrokerRegistration)) {
    const bool fenced = co_await context.services.failures.FenceIfDisconnected(NodeId(request.broker_id));
    if (fenced) done = co_await context.services.controller.RegisterBroker(request);
  }
  if (done.ok()) co_return std::move(*done);
  kafka::BrokerRegistrationResponse failed;
  failed.error_code = Code(ControllerError(done.status()));
  co_return failed;
}

}  // namespace dohle::server
