#include "broker/server/api/error_mapping.h"

#include "lib/env/file_system.h"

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

kafka::ErrorCode EpochError(replica::FetchError problem) {
  switch (problem) {
    case replica::FetchError::kNone:
      return kafka::ErrorCode::kNone;
    case replica::FetchError::kNotLeader:
      return kafka::ErrorCode::kNotLeaderOrFollower;
    case replica::FetchError::kFencedLeaderEpoch:
      return kafka::ErrorCode::kFencedLeaderEpoch;
    case replica::FetchError::kUnknownLeaderEpoch:
      return kafka::ErrorCode::kUnknownLeaderEpoch;
    case replica::FetchError::kOffsetOutOfRange:
      return kafka::ErrorCode::kOffsetOutOfRange;
    case replica::FetchError::kStorage:
      return kafka::ErrorCode::kKafkaStorageError;
  }
  return kafka::ErrorCode::kUnknownServerError;
}

kafka::ErrorCode ReadError(const replica::FetchedPartition& fetched) {
  if (fetched.problem != replica::FetchError::kStorage) return EpochError(fetched.problem);
  // The disk works but the data is corrupt. CORRUPT_MESSAGE shows the client that a retry will not help.
  if (absl::IsDataLoss(fetched.storage_status) && !env::IsDeviceFailure(fetched.storage_status))
    return kafka::ErrorCode::kCorruptMessage;
  return PartitionError(fetched.storage_status);
}

kafka::ErrorCode PartitionError(const Status& status) {
  switch (status.code()) {
    case StatusCode::kOk:
      return kafka::ErrorCode::kNone;
    case StatusCode::kFailedPrecondition:
      return kafka::ErrorCode::kNotLeaderOrFollower;
    case StatusCode::kResourceExhausted:
    case StatusCode::kDataLoss:
    case StatusCode::kPermissionDenied:
      return kafka::ErrorCode::kKafkaStorageError;
    case StatusCode::kOutOfRange:
      return kafka::ErrorCode::kOffsetOutOfRange;
    case StatusCode::kDeadlineExceeded:
      return kafka::ErrorCode::kRequestTimedOut;
    case StatusCode::kUnavailable:
      return kafka::ErrorCode::kNotEnoughReplicas;
    case StatusCode::kAborted:
      return kafka::ErrorCode::kNotEnoughReplicasAfterAppend;
    case StatusCode::kNotFound:
      return kafka::ErrorCode::kUnknownTopicOrPartition;
    default:
      return kafka::ErrorCode::kUnknownServerError;
  }
}

}  // namespace dohle::server
