#include "broker/replica/partition/errors.h"

#include "lib/base/check.h"
#include "lib/kafka/endian.h"

namespace dohle::replica {
namespace {

constexpr const char* kRefusalPayload = "dohle/refusal";

}  // namespace

Status Refusal(kafka::ErrorCode error, std::string_view reason) {
  DOHLE_CHECK(error != kafka::ErrorCode::kNone);
  Status status = MakeStatus(StatusCode::kAborted, "{}", reason.empty() ? kafka::Name(error) : reason);
  char code[sizeof(int16_t)];
  kafka::StoreBigEndian<int16_t>(code, kafka::ToCode(error));
  status.SetPayload(kRefusalPayload, absl::Cord(absl::string_view(code, sizeof(code))));
  return status;
}

bool IsRefusal(const Status& status) {
  return !status.ok() && status.GetPayload(kRefusalPayload).has_value();
}

kafka::ErrorCode ErrorCodeOf(const Status& status) {
  if (status.ok()) return kafka::ErrorCode::kNone;
  if (auto code = status.GetPayload(kRefusalPayload))
    return static_cast<kafka::ErrorCode>(kafka::LoadBigEndian<int16_t>(code->Flatten().data()));
  switch (status.code()) {
    case StatusCode::kFailedPrecondition:
      return kafka::ErrorCode::kNotLeaderOrFollower;
    case StatusCode::kResourceExhausted:
    case StatusCode::kDataLoss:
    case StatusCode::kPermissionDenied:
    case StatusCode::kUnavailable:
      return kafka::ErrorCode::kKafkaStorageError;
    case StatusCode::kOutOfRange:
      return kafka::ErrorCode::kOffsetOutOfRange;
    case StatusCode::kDeadlineExceeded:
      return kafka::ErrorCode::kRequestTimedOut;
    case StatusCode::kNotFound:
      return kafka::ErrorCode::kUnknownTopicOrPartition;
    default:
      return kafka::ErrorCode::kUnknownServerError;
  }
}

bool IsBatchRejected(const Status& appended) {
  return IsRefusal(appended) && !kafka::IsRetriable(ErrorCodeOf(appended));
}

bool IsCommitted(const Status& waited) {
  return waited.ok() || ErrorCodeOf(waited) == kafka::ErrorCode::kNotEnoughReplicasAfterAppend;
}

}  // namespace dohle::replica
