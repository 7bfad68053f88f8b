// Converts a failed call to the controller into the error that a handler reports. Such a failure applies to
// the whole request, so handlers repeat it for every item of the response.
#pragma once

#include <string>

#include "broker/server/api/error_mapping.h"
#include "lib/base/status.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {

// Returns the Kafka error code for `status`. kUnavailable means that this node is not the active controller
// or that its metadata log has failed. It maps to NOT_CONTROLLER, which clients retry.
inline kafka::ErrorCode ControllerError(const Status& status) {
  if (absl::IsUnavailable(status)) return kafka::ErrorCode::kNotController;
  if (absl::IsDeadlineExceeded(status)) return kafka::ErrorCode::kRequestTimedOut;
  // Too many requests are waiting to be forwarded, and the client should try again later.
  if (absl::IsResourceExhausted(status)) return kafka::ErrorCode::kRequestTimedOut;
  // The request is too large for the controller.
  if (absl::IsInvalidArgument(status)) return kafka::ErrorCode::kPolicyViolation;
  return kafka::ErrorCode::kUnknownServerError;
}

// Returns the error message for `status`.
inline std::string ControllerMessage(const Status& status) { return std::string(Message(status)); }

}  // namespace dohle::server
