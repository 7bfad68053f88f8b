#include "broker/server/api/error_mapping.h"

namespace dohle::server {

kafka::ErrorCode ControllerError(const Status& status) {
  if (absl::IsUnavailable(status)) return kafka::ErrorCode::kNotController;
  if (absl::IsDeadlineExceeded(status)) return kafka::ErrorCode::kRequestTimedOut;
  // Too many requests are waiting to be forwarded, and the client should try again later.
  if (absl::IsResourceExhausted(status)) return kafka::ErrorCode::kRequestTimedOut;
  // The request is too large for the controller.
  if (absl::IsInvalidArgument(status)) return kafka::ErrorCode::kPolicyViolation;
  return kafka::ErrorCode::kUnknownServerError;
}

}  // namespace dohle::server
