#include "broker/coordinator/state/responses.h"

namespace dohle::coordinator {
namespace {

// Consumers before 3.9 do not handle COORDINATOR_NOT_AVAILABLE in an OffsetFetch response. NOT_COORDINATOR
// makes them look up the coordinator again.
ErrorCode ToFetchError(ErrorCode append_error) {
  const ErrorCode error = ToGroupError(append_error);
  return error == ErrorCode::kCoordinatorNotAvailable ? ErrorCode::kNotCoordinator : error;
}

struct ErrorMaker {
  ErrorCode append_error;
  ErrorCode error;

  // Most responses have a top-level error code, and carry nothing else after an error.
  template <typename R>
  void operator()(R& response) const {
    response = {.error_code = Code(error)};
  }
  void operator()(kafka::OffsetCommitResponse& response) const {
    for (auto& topic : response.topics) {
      for (auto& partition : topic.partitions) partition.error_code = Code(error);
    }
  }
  void operator()(FetchedGroup& group) const {
    group.topics.clear();
    group.error_code = Code(ToFetchError(append_error));
  }
  void operator()(kafka::DeleteGroupsResponse& response) const {
    for (auto& result : response.results) result.error_code = Code(error);
  }
  void operator()(MarkerResponse& response) const { response.error = append_error; }
};

}  // namespace

ErrorCode ToGroupError(ErrorCode append_error) {
  switch (append_error) {
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kNotEnoughReplicas:
    case ErrorCode::kRequestTimedOut:
      return ErrorCode::kCoordinatorNotAvailable;
    case ErrorCode::kNotLeaderOrFollower:
    case ErrorCode::kKafkaStorageError:
      return ErrorCode::kNotCoordinator;
    case ErrorCode::kMessageTooLarge:
    case ErrorCode::kRecordListTooLarge:
    case ErrorCode::kInvalidFetchSize:
      return ErrorCode::kUnknownServerError;
    default:
      return append_error;
  }
}

kafka::JoinGroupResponse JoinError(std::string_view member_id, ErrorCode error) {
  kafka::JoinGroupResponse response;
  response.member_id = Own(member_id);
  response.error_code = Code(error);
  return response;
}

kafka::LeaveGroupResponse::MemberResponse LeaveResult(std::string_view member_id,
                                                      std::optional<std::string_view> instance_id,
                                                      ErrorCode error) {
  kafka::LeaveGroupResponse::MemberResponse result;
  result.member_id = Own(member_id);
  result.group_instance_id.reset();
  if (instance_id) result.group_instance_id = Own(*instance_id);
  result.error_code = Code(error);
  return result;
}

void MakeError(Response& response, ErrorCode append_error) {
  std::visit(ErrorMaker{append_error, ToGroupError(append_error)}, response);
}

}  // namespace dohle::coordinator
