#include "broker/coordinator/share/share_heartbeat.h"

#include <utility>

#include "broker/coordinator/state/group_limits.h"
#include "lib/kafka/growth_announcement.h"

namespace dohle::coordinator {
namespace {

// Returns the reason for INVALID_REQUEST, or an empty string.
std::string_view FindInvalidShareField(const kafka::ShareGroupHeartbeatRequest& request) {
  const size_t topic_count = request.subscribed_topic_names ? request.subscribed_topic_names->size() : 0;
  if (IsBlankText(request.member_id)) return "MemberId can't be empty.";
  if (IsBlankText(request.group_id)) return "GroupId can't be empty.";
  if (request.rack_id && IsBlankText(*request.rack_id)) return "RackId can't be empty.";
  if (request.member_epoch == kJoinEpoch && topic_count == 0)
    return "SubscribedTopicNames must be set in first request.";
  if (request.member_epoch < kLeaveEpoch) return "MemberEpoch is invalid.";
  if (kafka::IsGrowthGroup(request.group_id)) return "This GroupId is reserved. Choose another one.";
  if (topic_count > kMaxGroupRequestElements) return "The request lists too many topics.";
  return "";
}

// Returns the metadata that `member` has after the request, or nullopt if it stays the same. `member` is null for a
// new member.
std::optional<ShareMemberMetadata> UpdatedShareMetadata(const ShareMember* member, const Call& call,
                                                        const kafka::ShareGroupHeartbeatRequest& request) {
  if (member != nullptr && !request.subscribed_topic_names && !request.rack_id &&
      member->metadata.client_id == call.client_id && member->metadata.client_host == call.client_host) {
    return std::nullopt;
  }
  ShareMemberMetadata metadata = member != nullptr ? member->metadata : ShareMemberMetadata();
  metadata.client_id = std::string(call.client_id);
  metadata.client_host = std::string(call.client_host);
  if (request.rack_id) metadata.rack_id.emplace(request.rack_id->view());
  if (request.subscribed_topic_names) metadata.topics = SortedTopicNames(*request.subscribed_topic_names);
  if (member != nullptr && metadata == member->metadata) return std::nullopt;
  return metadata;
}

}  // namespace

std::optional<MemberError> ValidateShareHeartbeat(const kafka::ShareGroupHeartbeatRequest& request) {
  const std::string_view problem = FindInvalidShareField(request);
  if (problem.empty()) return std::nullopt;
  return MemberError{ErrorCode::kInvalidRequest, std::string(problem)};
}

void ShareHeartbeats::Heartbeat(const Call& call, const Request& request, std::optional<ShareStateJob>* job) {
  if (const std::optional<MemberError> error = Serve(call, request, job))
    core_.Respond(call.id, ErrorResponse<kafka::ShareGroupHeartbeatResponse>(*error));
}

std::optional<MemberError> ShareHeartbeats::Serve(const Call& call, const Request& request,
                                                  std::optional<ShareStateJob>* job) {
  const std::string_view group_id = request.group_id;
  const int32_t epoch = request.member_epoch;
  Group* any = core_.FindGroup(group_id);
  auto* group = GroupAs<ShareGroup>(any);
  if (group == nullptr && (any != nullptr || epoch != kJoinEpoch))
    return NoSuchGroupError(ShareGroup::kType, group_id, any, epoch);
  const ShareMember* member = group != nullptr ? group->FindMember(request.member_id) : nullptr;
  if (member == nullptr && epoch != kJoinEpoch) return NoSuchMemberError(group_id, request.member_id);
  if (epoch == kLeaveEpoch) {
    membership_.Remove(*group, {member}, "it has left");
    core_.RespondWhenCommitted(
        call.id,
        kafka::ShareGroupHeartbeatResponse{.member_id = Own(request.member_id), .member_epoch = kLeaveEpoch});
    return std::nullopt;
  }
  if (epoch != kJoinEpoch) {
    if (auto error = ShareMembership::CheckEpoch(*member, epoch, nullptr)) return error;
  }
  std::optional<ShareMemberMetadata> metadata = UpdatedShareMetadata(member, call, request);
  std::vector<Record> records;
  if (group == nullptr) {
    const size_t bytes =
        ShareMembership::NewMemberBytes(ShareGroup(std::string(group_id)), request.member_id, *metadata);
    if (auto error = membership_.CreateGroup(call, group_id, bytes, &records)) return error;
    group = core_.Find<ShareGroup>(group_id);
  } else if (metadata) {
    if (auto error = membership_.Admit(call, *group, member, request.member_id, *metadata)) return error;
  }
  ShareGroupWriter writer(core_, *group, std::move(records));
  Advance(call, request, writer, std::move(metadata), job);
  return std::nullopt;
}

void ShareHeartbeats::Advance(const Call& call, const Request& request, ShareGroupWriter& writer,
                              std::optional<ShareMemberMetadata> metadata,
                              std::optional<ShareStateJob>* job) {
  ShareGroup& group = writer.group();
  ShareMembership::Update update{.member = group.FindMember(request.member_id)};
  if (metadata) {
    update.subscription_changed =
        update.member == nullptr || update.member->metadata.topics != metadata->topics;
    update.member = &writer.SetMetadata(request.member_id, *std::move(metadata));
  }
  const ShareMember& member = *update.member;
  *job = states_.PlanInitialization(call, group);
  update.needs_new_epoch = update.subscription_changed || job->has_value();
  // A join lists its topics. A request with an older epoch shows that a response was lost.
  const bool is_older = request.member_epoch != member.current.epoch;
  bool with_assignment = request.subscribed_topic_names || is_older;
  if (request.member_epoch == kJoinEpoch) {
    membership_.CompleteJoin(writer, update, call.client_host);
  } else {
    // A member that reports no partitions has none to revoke.
    const AssignedPartitions nothing;
    with_assignment |= membership_.Advance(writer, update, &nothing, call.client_host,
                                           is_older ? std::optional(request.member_epoch) : std::nullopt);
    writer.Append();
  }
  if (*job) states_.StartInitialization(group, &**job);
  kafka::ShareGroupHeartbeatResponse response{.member_id = Own(member.id),
                                              .member_epoch = member.current.epoch};
  response.heartbeat_interval_ms = membership_.AcceptHeartbeat(group, member);
  if (with_assignment) {
    auto& listed =
        response.assignment.emplace(kafka::ShareGroupHeartbeatResponse::Assignment()).topic_partitions;
    for (const OwnedPartition& owned : member.current.assigned) ListPartition(owned.id, listed);
  }
  membership_.RespondToHeartbeat(call, group, std::move(response), with_assignment);
}

}  // namespace dohle::coordinator
