#include "broker/server/handlers/share_group_apis.h"

#include <algorithm>
#include <functional>

#include "broker/server/handlers/group_access.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/messages/alter_share_group_offsets_request.h"
#include "lib/kafka/messages/alter_share_group_offsets_response.h"
#include "lib/kafka/messages/delete_share_group_offsets_request.h"
#include "lib/kafka/messages/delete_share_group_offsets_response.h"
#include "lib/kafka/messages/describe_share_group_offsets_request.h"
#include "lib/kafka/messages/describe_share_group_offsets_response.h"
#include "lib/kafka/messages/share_group_describe_request.h"
#include "lib/kafka/messages/share_group_describe_response.h"
#include "lib/kafka/messages/share_group_heartbeat_request.h"
#include "lib/kafka/messages/share_group_heartbeat_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

constexpr int16_t kFirstVersionWithShareLag = 1;  // KIP-1226

// Returns kNone if share groups are enabled and the client may perform `operation` on the group.
ErrorCode AuthorizeShareGroup(RequestContext& context, const metadata::MetadataCache& metadata,
                              AclOperation operation, std::string_view group_id) {
  if (AreShareGroupsEnabled(*metadata.Current()))
    return Authorize(context, operation, AclResource::Group(group_id));
  log::LimitedWarning("server",
                      "Refused a request for a share group from {}. It needs the feature share.version=1.",
                      context.connection.client_host);
  return ErrorCode::kUnsupportedVersion;
}

// `refusal` must be a result of AuthorizeShareGroup().
template <typename Response>
Response RefusedChange(ErrorCode refusal) {
  const bool is_disabled = refusal == ErrorCode::kUnsupportedVersion;
  return {.error_code = Code(refusal),
          .error_message = is_disabled ? "The version of API is not supported." : RefusalMessage(refusal)};
}

// Serves ShareGroupHeartbeat (key 76), with which a member joins a share group, receives its partitions, renews its
// session and leaves.
env::Task<kafka::ShareGroupHeartbeatResponse> HandleShareGroupHeartbeat(
    RequestContext& context, const kafka::ShareGroupHeartbeatRequest& request,
    coordinator::GroupCoordinator& groups, const metadata::MetadataCache& metadata) {
  ErrorCode refusal = AuthorizeShareGroup(context, metadata, AclOperation::kRead, request.group_id);
  if (refusal == ErrorCode::kNone && !IsShareMemberId(request.member_id))
    refusal = ErrorCode::kInvalidRequest;
  if (refusal == ErrorCode::kNone && context.authorizer != nullptr && request.subscribed_topic_names)
    refusal = co_await AuthorizeSubscription(context, *request.subscribed_topic_names);
  if (refusal != ErrorCode::kNone) co_return kafka::ShareGroupHeartbeatResponse{.error_code = Code(refusal)};
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  kafka::ShareGroupHeartbeatResponse response = co_await groups.share_requests().Heartbeat(origin, request);
  RejoinIfGroupWasLost(request.member_epoch, &response.error_code);
  co_return response;
}

// Serves ShareGroupDescribe (key 77), which returns the state and the members of share groups.
env::Task<kafka::ShareGroupDescribeResponse> HandleShareGroupDescribe(
    RequestContext& context, const kafka::ShareGroupDescribeRequest& request,
    coordinator::GroupCoordinator& groups, const metadata::MetadataCache& metadata) {
  return DescribePermittedGroups<kafka::ShareGroupDescribeResponse>(
      context, request, AreShareGroupsEnabled(*metadata.Current()),
      std::bind_front(&coordinator::GroupCoordinator::ShareGroupDescribe, &groups),
      [&context](const auto& group, size_t member) {
        return std::ranges::all_of(
            group.members[member].assignment.topic_partitions, [&context](const auto& topic) {
              return IsAllowed(context, AclOperation::kDescribe, AclResource::Topic(topic.topic_name));
            });
      });
}

// Serves DescribeShareGroupOffsets (key 90), which returns the start offsets and the lag of share groups.
env::Task<kafka::DescribeShareGroupOffsetsResponse> HandleDescribeShareGroupOffsets(
    RequestContext& context, const kafka::DescribeShareGroupOffsetsRequest& request,
    coordinator::GroupCoordinator& groups, const metadata::MetadataCache& metadata,
    const coordinator::EndOffsetReader& end_offsets) {
  kafka::DescribeShareGroupOffsetsResponse response;
  if (!AdmitEntries(context, request.groups.size())) co_return response;
  if (!AreShareGroupsEnabled(*metadata.Current())) {
    for (const auto& group : request.groups)
      response.groups.push_back(
          {.group_id = group.group_id, .error_code = Code(ErrorCode::kUnsupportedVersion)});
    co_return response;
  }
  const coordinator::TopicFilter may_describe_group =
      NamesAllowing(context, AclOperation::kDescribe, kafka::AclResourceType::kGroup);
  const coordinator::TopicFilter may_describe = NamesAllowing(context, AclOperation::kDescribe);
  const coordinator::EndOffsetReader for_lag =
      context.api_version >= kFirstVersionWithShareLag ? end_offsets : nullptr;
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  co_return co_await groups.share_requests().DescribeOffsets(request, may_describe_group, may_describe,
                                                             for_lag, may_hold);
}

// Serves AlterShareGroupOffsets (key 91), which sets the start offsets of a share group without members.
env::Task<kafka::AlterShareGroupOffsetsResponse> HandleAlterShareGroupOffsets(
    RequestContext& context, const kafka::AlterShareGroupOffsetsRequest& request,
    coordinator::GroupCoordinator& groups, const metadata::MetadataCache& metadata) {
  const ErrorCode refusal = AuthorizeShareGroup(context, metadata, AclOperation::kRead, request.group_id);
  if (refusal != ErrorCode::kNone) co_return RefusedChange<kafka::AlterShareGroupOffsetsResponse>(refusal);
  size_t entries = request.topics.size();
  for (const auto& topic : request.topics) entries += topic.partitions.size();
  if (!AdmitEntries(context, entries)) co_return kafka::AlterShareGroupOffsetsResponse();
  const coordinator::TopicFilter may_read = NamesAllowing(context, AclOperation::kRead);
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  co_return co_await groups.share_requests().AlterOffsets(origin, request, may_read);
}

// Serves DeleteShareGroupOffsets (key 92), which deletes the progress of a share group without members in some topics.
env::Task<kafka::DeleteShareGroupOffsetsResponse> HandleDeleteShareGroupOffsets(
    RequestContext& context, const kafka::DeleteShareGroupOffsetsRequest& request,
    coordinator::GroupCoordinator& groups, const metadata::MetadataCache& metadata) {
  const ErrorCode refusal = AuthorizeShareGroup(context, metadata, AclOperation::kDelete, request.group_id);
  if (refusal != ErrorCode::kNone) co_return RefusedChange<kafka::DeleteShareGroupOffsetsResponse>(refusal);
  if (!AdmitEntries(context, request.topics.size())) co_return kafka::DeleteShareGroupOffsetsResponse();
  const coordinator::TopicFilter may_read = NamesAllowing(context, AclOperation::kRead);
  co_return co_await groups.share_requests().DeleteOffsets(request, may_read);
}

}  // namespace

void AddShareGroupApis(ApiTable& table, coordinator::GroupCoordinator& groups,
                       const metadata::MetadataCache& metadata,
                       const coordinator::EndOffsetReader& end_offsets) {
  // As in Apache Kafka, the handlers check that the protocol is enabled before any permission.
  table.Add(Route::kLocal, {1, 1}, CheckedByHandler(), &HandleShareGroupHeartbeat, groups, metadata);
  table.Add(Route::kLocal, {1, 1}, CheckedByHandler(), &HandleShareGroupDescribe, groups, metadata);
  table.Add(Route::kLocal, {0, 1}, CheckedByHandler(), &HandleDescribeShareGroupOffsets, groups, metadata,
            end_offsets);
  table.Add(Route::kLocal, {0, 0}, CheckedByHandler(), &HandleAlterShareGroupOffsets, groups, metadata);
  table.Add(Route::kLocal, {0, 0}, CheckedByHandler(), &HandleDeleteShareGroupOffsets, groups, metadata);
}

}  // namespace dohle::server
