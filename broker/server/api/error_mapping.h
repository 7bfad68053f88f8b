// Maps the errors of the lower layers to the Kafka error codes that handlers return. The functions are pure.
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

// Returns the Kafka error code for the result of a leader epoch check (KIP-320).
kafka::ErrorCode EpochError(replica::FetchError problem);
// Returns the Kafka error code for the result of reading a partition. Damaged data on a working disk maps to
// CORRUPT_MESSAGE, and other storage errors map as in PartitionError().
kafka::ErrorCode ReadError(const replica::FetchedPartition& fetched);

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

}  // namespace dohle::server
