#include "broker/server/handlers/broker_heartbeat.h"

#include <utility>

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/controller_call.h"
#include "broker/server/api/services.h"
#include "broker/server/network/request_context.h"
#include "broker/server/node/failure_detector.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"

namespace dohle::server {

env::Task<kafka::BrokerHeartbeatResponse> BrokerHeartbeatHandler::Handle(
    RequestContext& context, const kafka::BrokerHeartbeatRequest& request) {
  context.AllowNext();
  // Closing a connection that carried a broker's heartbeats allows another process to take over its id. A
  // heartbeat that does not match the broker's registration must not have that effect.
  const metadata::ImagePtr image = context.services.metadata.Current();
  const metadata::BrokerRegistration* broker = image->cluster.Broker(NodeId(request.broker_id));
  if (broker != nullptr && broker->epoch == BrokerEpoch(request.broker_epoch)) {
    context.services.failures.Heard(broker->id, context.connection);
  }
  auto done = co_await context.services.controller.BrokerHeartbeat(request);
  if (done.ok()) co_return std::move(*done);
  kafka::BrokerHeartbeatResponse failed;
  failed.error_code = Code(ControllerError(done.status()));
  co_return failed;
}

}  // namespace dohle::server
