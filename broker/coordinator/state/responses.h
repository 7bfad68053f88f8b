// The responses that a shard can produce, and helpers that build their error forms. The functions are pure.
#pragma once

#include <variant>

#include "broker/coordinator/runtime/effects.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/consumer_group_heartbeat_response.h"
#include "lib/kafka/messages/delete_groups_response.h"
#include "lib/kafka/messages/heartbeat_response.h"
#include "lib/kafka/messages/join_group_response.h"
#include "lib/kafka/messages/leave_group_response.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/offset_delete_response.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/messages/share_group_heartbeat_response.h"
#include "lib/kafka/messages/streams_group_heartbeat_response.h"
#include "lib/kafka/messages/sync_group_response.h"

namespace dohle::coordinator {

// The coordinator has one error type. Only the runtime sees the Status of the log, and converts it at once.
using kafka::ErrorCode;

using FetchedGroup = kafka::OffsetFetchResponse::OffsetFetchResponseGroup;

// The result of writing a transaction marker. An error is that of the log, and is not mapped for clients.
struct MarkerResponse {
  ErrorCode error = ErrorCode::kNone;
};

// The result of one step of a ShareStateJob.
struct ShareJobResponse {
  int16_t error_code = 0;
  std::optional<kafka::Text> error_message;
};

using Response = std::variant<kafka::JoinGroupResponse, kafka::SyncGroupResponse, kafka::HeartbeatResponse,
                              kafka::LeaveGroupResponse, kafka::OffsetCommitResponse, FetchedGroup,
                              kafka::OffsetDeleteResponse, kafka::DeleteGroupsResponse, MarkerResponse,
                              kafka::ConsumerGroupHeartbeatResponse, kafka::ShareGroupHeartbeatResponse,
                              ShareJobResponse, kafka::StreamsGroupHeartbeatResponse>;

using Reply = BasicReply<Response>;
using Effects = BasicEffects<Response>;

inline int16_t Code(ErrorCode error) { return static_cast<int16_t>(error); }
inline kafka::Text Own(std::string_view text) { return kafka::Text::Copy(text); }
inline std::optional<kafka::Text> OwnOptional(const std::optional<std::string>& text) {
  if (!text) return std::nullopt;
  return kafka::Text::Copy(*text);
}
inline std::optional<std::string> CopyOptional(const std::optional<kafka::Text>& text) {
  if (!text) return std::nullopt;
  return std::string(text->view());
}
inline std::optional<std::string_view> View(const std::optional<kafka::Text>& text) { return text; }

// Returns the error that members receive when a write failed with `append_error`. The mapping is that of
// Kafka's appendGroupMetadataErrorToResponseError and handleOperationException.
ErrorCode ToGroupError(ErrorCode append_error);

kafka::JoinGroupResponse JoinError(std::string_view member_id, ErrorCode error);
inline kafka::SyncGroupResponse SyncError(ErrorCode error) { return {.error_code = Code(error)}; }
kafka::LeaveGroupResponse::MemberResponse LeaveResult(std::string_view member_id,
                                                      std::optional<std::string_view> instance_id,
                                                      ErrorCode error);

// Turns a prepared `response` into an error response after its write failed with `append_error`. The error is
// mapped with ToGroupError(), except that OffsetFetch gets NOT_COORDINATOR instead of
// COORDINATOR_NOT_AVAILABLE.
void MakeError(Response& response, ErrorCode append_error);

}  // namespace dohle::coordinator
