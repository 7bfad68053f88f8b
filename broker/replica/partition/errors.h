// Defines the errors of broker/replica. Every operation that can fail reports that in a Status, and an OK status
// always means that the operation took effect. The functions are pure.
//
// A "refusal" is a status with which the broker deliberately rejects a request. It carries the Kafka error
// code for the client. Every other status has the same meaning as in broker/storage, and its code determines
// the Kafka error:
//
//   kFailedPrecondition  NOT_LEADER_OR_FOLLOWER      This broker has another role, or the replica was removed.
//   kResourceExhausted   KAFKA_STORAGE_ERROR         The disk is full, or no file descriptor is available.
//   kPermissionDenied    KAFKA_STORAGE_ERROR         The disk is read-only.
//   kDataLoss            KAFKA_STORAGE_ERROR         The records are corrupt, or the log directory has failed.
//   kUnavailable         KAFKA_STORAGE_ERROR         The records cannot be read now, but a retry may succeed.
//   kOutOfRange          OFFSET_OUT_OF_RANGE
//   kDeadlineExceeded    REQUEST_TIMED_OUT
//   kNotFound            UNKNOWN_TOPIC_OR_PARTITION
//   any other code       UNKNOWN_SERVER_ERROR
//
// If env::IsDeviceFailure() is true for a status, the partition stays offline even if the disk recovers.
#pragma once

#include <string_view>

#include "lib/base/status.h"
#include "lib/kafka/error_code.h"

namespace dohle::replica {

// Returns a refusal with `error`, which must not be kNone. Its message is `reason`, or else the name of the error.
// Its status code is kAborted.
Status Refusal(kafka::ErrorCode error, std::string_view reason = {});
bool IsRefusal(const Status& status);

// Returns the Kafka error for `status`, which is kNone if the status is OK.
kafka::ErrorCode ErrorCodeOf(const Status& status);

// Takes the result of an append. Returns true if the batch itself was rejected, so that a retry cannot
// succeed. The batch is then not in the log. Examples are a wrong sequence number and a fenced producer
// epoch.
bool IsBatchRejected(const Status& appended);
// Returns true if `waited`, the result of Partition::WaitUntilCommitted(), shows that the records are committed.
// That includes records that have reached fewer replicas than min.insync.replicas.
bool IsCommitted(const Status& waited);

}  // namespace dohle::replica
