// Maps the errors of the lower layers to the Kafka error codes that handlers return. The functions are pure.
// replica::ErrorCodeOf() does the same for the errors of a partition.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/replica/partition/partition.h"
#include "lib/base/status.h"
#include "lib/kafka/error_code.h"

namespace dohle::server {

// Apache Kafka's default message for INVALID_REQUEST, which it sends when it has no specific message.
inline constexpr std::string_view kInvalidRequestMessage =
    "This most likely occurs because of a request being malformed by the client library or the message was "
    "sent to an incompatible broker. See the broker logs for more details.";

// Returns the value of `error` as it is encoded in the Kafka protocol.
inline int16_t Code(kafka::ErrorCode error) { return static_cast<int16_t>(error); }

// Returns the Kafka error code for a failed call to the controller. Such a failure applies to the whole
// request, so handlers repeat it for every item of the response. kUnavailable means that this node is not the
// active controller or that its metadata log has failed. It maps to NOT_CONTROLLER, which clients retry.
// kDeadlineExceeded and kResourceExhausted map to REQUEST_TIMED_OUT. kInvalidArgument means that the request
// is too large, and maps to POLICY_VIOLATION. All other codes, including kOk, map to UNKNOWN_SERVER_ERROR.
kafka::ErrorCode ControllerError(const Status& status);
// Returns the error message that accompanies ControllerError().
inline std::string ControllerMessage(const Status& status) { return std::string(Message(status)); }

}  // namespace dohle::server
