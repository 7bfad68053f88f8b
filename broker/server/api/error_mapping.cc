#include "broker/server/api/error_mapping.h"

#include "broker/storage/log.h"

namespace dohle::server {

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

kafka::ErrorCode RejectionError(storage::AppendRejection rejection) {
  switch (rejection) {
    case storage::AppendRejection::kNone:
      return kafka::ErrorCode::kNone;
    case storage::AppendRejection::kOutOfOrderSequenceNumber:
      return kafka::ErrorCode::kOutOfOrderSequenceNumber;
    case storage::AppendRejection::kInvalidProducerEpoch:
      return kafka::ErrorCode::kInvalidProducerEpoch;
    case storage::AppendRejection::kInvalidTxnState:
      return kafka::ErrorCode::kInvalidTxnState;
    case storage::AppendRejection::kTransactionCoordinatorFenced:
      return kafka::ErrorCode::kTransactionCoordinatorFenced;
    case storage::AppendRejection::kRecordListTooLarge:
      return kafka::ErrorCode::kRecordListTooLarge;
  }
  return kafka::ErrorCode::kUnknownServerError;
}

}  // namespace dohle::server
