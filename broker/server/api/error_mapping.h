// Maps the absl::Status values of the lower layers to the Kafka error codes that handlers return.
#pragma once

#include <cstdint>
#include <string_view>

#include "lib/base/status.h"
#include "lib/kafka/error_code.h"

namespace dohle::storage {
enum class AppendRejection : uint8_t;
}  // namespace dohle::storage

namespace dohle::server {

// Apache Kafka's default message for INVALID_REQUEST, which it sends when it has no specific message.
inline constexpr std::string_view kInvalidRequestMessage =
    "This most likely occurs because of a request being malformed by the client library or the message was "
    "sent to an incompatible broker. See the broker logs for more details.";

// Returns the value of `error` as it is encoded in the Kafka protocol.
inline int16_t Code(kafka::ErrorCode error) { return static_cast<int16_t>(error); }

// Returns the Kafka error code for the result of an operation on a partition. Status codes that are not in
// this table map to UNKNOWN_SERVER_ERROR, and kOk maps to NONE.
//   kFailedPrecondition  NOT_LEADER_OR_FOLLOWER
//   kResourceExhausted, kDataLoss, kPermissionDenied  KAFKA_STORAGE_ERROR
//   kOutOfRange          OFFSET_OUT_OF_RANGE
//   kDeadlineExceeded    REQUEST_TIMED_OUT
//   kUnavailable         NOT_ENOUGH_REPLICAS
//   kAborted             NOT_ENOUGH_REPLICAS_AFTER_APPEND
//   kNotFound            UNKNOWN_TOPIC_OR_PARTITION
kafka::ErrorCode PartitionError(const Status& status);
// Returns the Kafka error code that has the same name as `rejection`.
kafka::ErrorCode RejectionError(storage::AppendRejection rejection);

}  // namespace dohle::server
