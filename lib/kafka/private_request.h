// Private requests are Dohle's own requests to the active controller. schema/private_requests.inc declares them.
//
// A private request travels in the tagged field `private_request` of a Kafka request without topics, which has no
// effect on Apache Kafka. The response to that carrier holds either a body, which is never empty, or an error with its
// cause. A controller that does not know the request sends neither, and the sender then gets kUnimplemented. The
// functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/error_cause.h"
#include "lib/kafka/acl.h"
#include "lib/kafka/text.h"

namespace dohle::kafka {

enum class PrivateRoute {
  kFromNode,    // The carrier is AlterPartition, which only controller listeners serve.
  kFromClient,  // The carrier is ListPartitionReassignments, which every broker forwards.
};

enum class PrivateApi : char {
#define DOHLE_PRIVATE_REQUEST(name, key, route, permission, advice) name = (key),
#include "lib/kafka/schema/private_requests.inc"
#undef DOHLE_PRIVATE_REQUEST
};

struct PrivateApiInfo {
  PrivateApi api;
  PrivateRoute route;
  AclOperation permission;  // The sender needs it on the cluster.
  std::string_view advice;
};

// Returns the value of the field `private_request`.
Text FramePrivateRequest(PrivateApi api, std::string body);
// Returns the row for the request in `*field`, and reduces `*field` to the body. Returns null if `route` has no such
// request.
const PrivateApiInfo* ParsePrivateRequest(PrivateRoute route, std::string_view* field);

// Returns kUnimplemented with the advice of `api`.
Status NotServedError(PrivateApi api);

// Stores the result of a private request in the response to its carrier.
template <typename Response>
void SetPrivateResult(StatusOr<std::string> result, Response* response) {
  if (result.ok()) {
    response->private_response = Text(*std::move(result));
    return;
  }
  response->private_error_code = static_cast<int8_t>(result.status().code());
  response->private_error_cause = static_cast<int16_t>(CauseOf(result.status()));
  response->private_error_message = Text(std::string(Message(result.status())));
}

// Reverses SetPrivateResult(). The caller first checks the error code of the carrier.
template <typename Response>
StatusOr<std::string> PrivateResultOf(PrivateApi api, const Response& response) {
  if (response.private_error_code != 0) {
    const std::string message(response.private_error_message.value_or(Text()).view());
    return WithCause(Status(static_cast<StatusCode>(response.private_error_code), message),
                     static_cast<ErrorCause>(response.private_error_cause));
  }
  if (!response.private_response || response.private_response->view().empty()) return NotServedError(api);
  return std::string(response.private_response->view());
}

}  // namespace dohle::kafka
