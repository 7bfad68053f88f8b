#include "broker/coordinator/consumer/heartbeat_request.h"

#include <algorithm>

#include "broker/coordinator/state/group_limits.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/regex/java_pattern.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kFirstVersionWithClientMemberIds = 1;  // KIP-1082

size_t CountHeartbeatElements(const kafka::ConsumerGroupHeartbeatRequest& request) {
  size_t count = request.subscribed_topic_names ? request.subscribed_topic_names->size() : 0;
  if (!request.topic_partitions) return count;
  for (const auto& topic : *request.topic_partitions) count += 1 + topic.partitions.size();
  return count;
}

// Returns whether a join has only the fields that the member has changed. librdkafka sends such a request if it
// unsubscribes during a revocation and subscribes again.
bool IsIncrementalJoin(const kafka::ConsumerGroupHeartbeatRequest& request) {
  return request.member_epoch == kJoinEpoch && request.rebalance_timeout_ms == -1 &&
         !request.topic_partitions && (request.subscribed_topic_names || request.subscribed_topic_regex);
}

// Returns the reason for INVALID_REQUEST, or an empty string.
std::string_view FindInvalidField(const kafka::ConsumerGroupHeartbeatRequest& request, int16_t version) {
  const int32_t epoch = request.member_epoch;
  const bool needs_member_id =
      version >= kFirstVersionWithClientMemberIds || epoch > 0 || epoch == kLeaveEpoch;
  if (needs_member_id && IsBlankText(request.member_id)) return "MemberId can't be empty.";
  if (IsBlankText(request.group_id)) return "GroupId can't be empty.";
  if (request.instance_id && IsBlankText(*request.instance_id)) return "InstanceId can't be empty.";
  if (request.rack_id && IsBlankText(*request.rack_id)) return "RackId can't be empty.";
  if (epoch == kJoinEpoch && !IsIncrementalJoin(request)) {
    if (request.rebalance_timeout_ms == -1) return "RebalanceTimeoutMs must be provided in first request.";
    if (request.topic_partitions && !request.topic_partitions->empty())
      return "TopicPartitions must be empty when (re-)joining.";
    if (!request.subscribed_topic_names && !request.subscribed_topic_regex)
      return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.";
  }
  if (epoch == kStaticLeaveEpoch && !request.instance_id) return "InstanceId can't be null.";
  if (epoch < kStaticLeaveEpoch) return "MemberEpoch is invalid.";
  if (kafka::IsGrowthGroup(request.group_id)) return "This GroupId is reserved. Choose another one.";
  if (CountHeartbeatElements(request) > kMaxGroupRequestElements)
    return "The request lists too many topics or partitions.";
  return "";
}

bool SetsNewValue(const std::optional<kafka::Text>& field, const std::optional<std::string>& old) {
  return field && (!old || field->view() != *old);
}

}  // namespace

std::optional<MemberError> ValidateConsumerHeartbeat(const kafka::ConsumerGroupHeartbeatRequest& request,
                                                     int16_t version, const GroupConfig& config) {
  if (const std::string_view problem = FindInvalidField(request, version); !problem.empty())
    return MemberError{ErrorCode::kInvalidRequest, std::string(problem)};
  // INVALID_REQUEST would be fatal. After this error, the member joins again with its timeout, instance ID
  // and assignor.
  if (IsIncrementalJoin(request))
    return MemberError{ErrorCode::kFencedMemberEpoch, "The member must rejoin with all its settings."};
  const std::vector<std::string>& assignors = config.consumer_assignors;
  if (request.server_assignor &&
      std::find(assignors.begin(), assignors.end(), request.server_assignor->view()) == assignors.end()) {
    return MemberError{ErrorCode::kUnsupportedAssignor,
                       fmt::format("ServerAssignor {:.256} is not supported. Supported assignors: {}.",
                                   request.server_assignor->view(), fmt::join(assignors, ", "))};
  }
  if (!request.subscribed_topic_regex || request.subscribed_topic_regex->empty() || request.member_epoch < 0)
    return std::nullopt;
  const std::string_view pattern = request.subscribed_topic_regex->view();
  const StatusOr<regex::JavaPattern> compiled = regex::JavaPattern::CompileUntrusted(pattern);
  if (compiled.ok()) return std::nullopt;
  return MemberError{ErrorCode::kInvalidRegularExpression,
                     fmt::format("SubscribedTopicRegex `{:.1024}` is not a valid regular expression: {}.",
                                 pattern, Message(compiled.status()))};
}

bool IsFullHeartbeat(const kafka::ConsumerGroupHeartbeatRequest& request) {
  return request.rebalance_timeout_ms != -1 && request.topic_partitions &&
         (request.subscribed_topic_names || request.subscribed_topic_regex);
}

std::optional<AssignedPartitions> ReportedPartitions(const kafka::ConsumerGroupHeartbeatRequest& request) {
  if (!request.topic_partitions) return std::nullopt;
  return FlattenPartitions(*request.topic_partitions);
}

std::optional<ConsumerMemberMetadata> UpdatedMetadata(const ConsumerMemberMetadata& old, const Call& call,
                                                      const kafka::ConsumerGroupHeartbeatRequest& request) {
  const bool sets_timeout = request.rebalance_timeout_ms != -1;
  if (!request.subscribed_topic_names && !old.classic && call.client_id == old.client_id &&
      call.client_host == old.client_host &&
      (!sets_timeout || request.rebalance_timeout_ms == old.rebalance_timeout_ms) &&
      (!request.subscribed_topic_regex || request.subscribed_topic_regex->view() == old.regex) &&
      !SetsNewValue(request.instance_id, old.instance_id) && !SetsNewValue(request.rack_id, old.rack_id) &&
      !SetsNewValue(request.server_assignor, old.assignor)) {
    return std::nullopt;
  }
  ConsumerMemberMetadata metadata = old;
  metadata.classic.reset();
  metadata.client_id = std::string(call.client_id);
  metadata.client_host = std::string(call.client_host);
  if (sets_timeout) metadata.rebalance_timeout_ms = request.rebalance_timeout_ms;
  if (request.instance_id) metadata.instance_id.emplace(request.instance_id->view());
  if (request.rack_id) metadata.rack_id.emplace(request.rack_id->view());
  if (request.server_assignor) metadata.assignor.emplace(request.server_assignor->view());
  // Assigning to the old string would keep its buffer, which the budget no longer counts.
  if (request.subscribed_topic_regex)
    std::string(request.subscribed_topic_regex->view()).swap(metadata.regex);
  if (request.subscribed_topic_names) metadata.topics = SortedTopicNames(*request.subscribed_topic_names);
  return metadata;
}

}  // namespace dohle::coordinator
