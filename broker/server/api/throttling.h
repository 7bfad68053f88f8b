// Applies the client quotas to requests (KIP-219). The ApiTable calls BeginThrottling() and EndThrottling()
// around every handler. The handlers of Produce, Fetch and the topic APIs also charge their own quotas.
//
// All functions must be called on the executor of the handler. Except for BeginThrottling(), they require that
// `context.quota` is set.
#pragma once

#include <cstdint>

#include "broker/server/network/request_context.h"
#include "broker/server/quotas/client_quotas.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// Sets `context.quota` if a quota applies to the request. It may be called again for the same request.
void BeginThrottling(ClientQuotas& quotas, RequestContext& context);

// Charges the request's time, mutes the connection, and returns the value for throttle_time_ms.
int32_t EndThrottling(RequestContext& context);

// Like EndThrottling(), for a response from the active controller that is already encoded. The controller's
// throttle time also mutes the client's connection. The longer of the two times is stored in `response`.
void EndThrottlingOfForwarded(RequestContext& context, kafka::EncodedMessage& response);

// Charges a Produce request. The connection is muted at once, because its next requests would otherwise start
// while this one waits for replication. A request that gets no response is exempt from the request quota.
void ThrottleProduce(RequestContext& context, bool has_response);

// Charges a Fetch response of `bytes`. Returns true if the client must get an empty response instead.
bool ThrottleFetch(RequestContext& context, size_t bytes);

}  // namespace dohle::server
