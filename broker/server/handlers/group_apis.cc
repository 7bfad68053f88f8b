#include "broker/server/handlers/group_apis.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/server/api/error_mapping.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/handlers/group_access.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/lag/verdict_codec.h"
#include "lib/kafka/messages/consumer_group_describe_request.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"
#include "lib/kafka/messages/consumer_group_heartbeat_request.h"
#include "lib/kafka/messages/consumer_group_heartbeat_response.h"
#include "lib/kafka/messages/delete_groups_request.h"
#include "lib/kafka/messages/delete_groups_response.h"
#include "lib/kafka/messages/describe_groups_request.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/heartbeat_response.h"
#include "lib/kafka/messages/join_group_request.h"
#include "lib/kafka/messages/join_group_response.h"
#include "lib/kafka/messages/leave_group_request.h"
#include "lib/kafka/messages/leave_group_response.h"
#include "lib/kafka/messages/list_groups_request.h"
#include "lib/kafka/messages/list_groups_response.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/offset_delete_request.h"
#include "lib/kafka/messages/offset_delete_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/messages/sync_group_request.h"
#include "lib/kafka/messages/sync_group_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

constexpr int16_t kFirstVersionWithNullProtocolName = 7;

// Encodes a missing protocol name as Apache Kafka's JoinGroupResponse does. It is null from version 7 on, and
// an empty string in earlier versions.
void FitProtocolName(int16_t version, kafka::JoinGroupResponse* response) {
  if (version >= kFirstVersionWithNullProtocolName) {
    if (response->protocol_name && response->protocol_name->empty()) response->protocol_name.reset();
  } else if (!response->protocol_name) {
    response->protocol_name.emplace();
  }
}

kafka::JoinGroupResponse RefuseJoinGroup(RequestContext& context, const kafka::JoinGroupRequest&,
                                         ErrorCode refusal) {
  kafka::JoinGroupResponse response;
  response.error_code = Code(refusal);
  FitProtocolName(context.api_version, &response);
  return response;
}

// Serves JoinGroup (key 11), with which a member joins a classic group and waits for the other members.
env::Task<kafka::JoinGroupResponse> HandleJoinGroup(RequestContext& context,
                                                    const kafka::JoinGroupRequest& request,
                                                    coordinator::GroupCoordinator& groups,
                                                    const env::Clock& clock) {
  context.AllowNext();
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  // The time is recorded as remote time, because it is spent waiting for other members.
  const env::MonotonicTime began = clock.Now();
  auto response = co_await groups.JoinGroup(origin, request, context.api_version, context.discard_request);
  context.remote_us = absl::ToInt64Microseconds(clock.Now() - began);
  FitProtocolName(context.api_version, &response);
  co_return response;
}

// Serves SyncGroup (key 14), with which the leader of a classic group submits the assignments and every
// member receives its own.
env::Task<kafka::SyncGroupResponse> HandleSyncGroup(RequestContext& context,
                                                    const kafka::SyncGroupRequest& request,
                                                    coordinator::GroupCoordinator& groups,
                                                    const env::Clock& clock) {
  context.AllowNext();
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  // The time is recorded as remote time, because it is spent waiting for other members.
  const env::MonotonicTime began = clock.Now();
  auto response = co_await groups.SyncGroup(request, context.api_version, context.discard_request, origin);
  context.remote_us = absl::ToInt64Microseconds(clock.Now() - began);
  co_return response;
}

// Serves Heartbeat (key 12), with which a member of a classic group renews its session.
env::Task<kafka::HeartbeatResponse> HandleHeartbeat(RequestContext& context,
                                                    const kafka::HeartbeatRequest& request,
                                                    coordinator::GroupCoordinator& groups) {
  return groups.Heartbeat(request, context.api_version);
}

// Serves LeaveGroup (key 13), which removes members from a classic group.
env::Task<kafka::LeaveGroupResponse> HandleLeaveGroup(RequestContext& context,
                                                      const kafka::LeaveGroupRequest& request,
                                                      coordinator::GroupCoordinator& groups) {
  return groups.LeaveGroup(request, context.api_version);
}

kafka::OffsetCommitResponse RefuseOffsetCommit(RequestContext&, const kafka::OffsetCommitRequest& request,
                                               ErrorCode refusal) {
  kafka::OffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& refused = response.topics.emplace_back();
    refused.name = topic.name;
    refused.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions)
      refused.partitions.push_back({partition.partition_index, Code(refusal)});
  }
  return response;
}

// Serves OffsetCommit (key 8), which stores the committed offsets of a group.
env::Task<kafka::OffsetCommitResponse> HandleOffsetCommit(RequestContext& context,
                                                          const kafka::OffsetCommitRequest& request,
                                                          coordinator::GroupCoordinator& groups) {
  // A growth announcement stores offsets for all groups of a topic, so reading the topic is not enough. It needs
  // the same permission as the CreatePartitions request that follows it.
  const coordinator::TopicFilter may_commit = NamesAllowing(
      context, kafka::IsGrowthGroup(request.group_id) ? AclOperation::kAlter : AclOperation::kRead);
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  co_return co_await groups.offsets().Commit(request, context.api_version, may_commit, origin);
}

// Replaces the offsets of each group with the positions from which `lag` counts. `bytes` is the size for which the
// response has been charged. Returns false if it may not grow further.
bool SetLagPositions(const kafka::lag::LagSnapshot& lag, const coordinator::TopicFilter& may_describe,
                     ResponseCharge& charge, size_t bytes, kafka::OffsetFetchResponse& response) {
  for (auto& group : response.groups) {
    if (group.error_code != 0) continue;
    group.topics.clear();
    for (const kafka::lag::TopicLag& topic :
         std::ranges::equal_range(lag.lags, group.group_id.view(), {}, &kafka::lag::TopicLag::group)) {
      if (may_describe && !may_describe(topic.topic)) continue;
      auto& entry = group.topics.emplace_back();
      bytes += sizeof(entry) + topic.topic.size() + topic.partitions.size() * sizeof(entry.partitions[0]);
      if (!charge.GrowTo(bytes)) return false;
      entry.name = kafka::Text::Copy(topic.topic);
      for (const kafka::lag::PartitionLag& partition : topic.partitions) {
        if (partition.records)
          entry.partitions.push_back(
              {.partition_index = partition.partition, .committed_offset = partition.position});
      }
    }
  }
  return true;
}

// Adds the verdict on each group that has been served. A verdict reveals the rates of all topics of its group.
void AddLagVerdicts(const kafka::lag::LagSnapshot& lag, const coordinator::TopicFilter& may_describe,
                    kafka::OffsetFetchResponse& response) {
  response.lag_verdicts.emplace();
  for (const auto& group : response.groups) {
    const kafka::lag::GroupSize* measured = lag.FindGroup(group.group_id.view());
    if (group.error_code != 0 || measured == nullptr) continue;
    const auto topics = std::ranges::equal_range(lag.lags, measured->group, {}, &kafka::lag::TopicLag::group);
    if (!may_describe || std::ranges::all_of(topics, std::cref(may_describe), &kafka::lag::TopicLag::topic))
      response.lag_verdicts->push_back(kafka::lag::EncodeVerdict(measured->group, measured->verdict));
  }
}

// Serves OffsetFetch (key 9), which returns the committed offsets of groups.
env::Task<kafka::OffsetFetchResponse> HandleOffsetFetch(RequestContext& context,
                                                        const kafka::OffsetFetchRequest& request,
                                                        coordinator::GroupCoordinator& groups,
                                                        const LagSource& measure) {
  const coordinator::TopicFilter may_describe_group =
      NamesAllowing(context, AclOperation::kDescribe, kafka::AclResourceType::kGroup);
  const coordinator::TopicFilter may_describe = NamesAllowing(context, AclOperation::kDescribe);
  ResponseCharge charge(context);
  size_t charged = 0;
  const coordinator::ResponseGate may_hold = [&](size_t bytes) { return charge.GrowTo(charged = bytes); };
  kafka::OffsetFetchResponse response = co_await groups.offsets().Fetch(
      request, context.api_version, may_describe_group, may_describe, may_hold);
  const auto is_served = [](const auto& group) { return group.error_code == 0; };
  const bool asks_for_lag = request.lag_positions || request.lag_verdicts;
  if (!asks_for_lag || std::ranges::none_of(response.groups, is_served)) co_return response;
  context.AllowNext();
  const std::shared_ptr<const kafka::lag::LagSnapshot> lag = co_await measure();
  if (lag == nullptr) co_return response;
  if (request.lag_verdicts) AddLagVerdicts(*lag, may_describe, response);
  if (request.lag_positions && !SetLagPositions(*lag, may_describe, charge, charged, response)) response = {};
  co_return response;
}

// Serves OffsetDelete (key 47), which deletes a group's committed offsets for topics to which the group is
// not subscribed (KIP-496).
env::Task<kafka::OffsetDeleteResponse> HandleOffsetDelete(RequestContext& context,
                                                          const kafka::OffsetDeleteRequest& request,
                                                          coordinator::GroupCoordinator& groups) {
  const coordinator::TopicFilter may_read = NamesAllowing(context, AclOperation::kRead);
  co_return co_await groups.offsets().Delete(request, may_read);
}

// Serves DescribeGroups (key 15), which returns the state and the members of classic groups.
env::Task<kafka::DescribeGroupsResponse> HandleDescribeGroups(RequestContext& context,
                                                              const kafka::DescribeGroupsRequest& request,
                                                              coordinator::GroupCoordinator& groups) {
  std::vector<kafka::DescribeGroupsResponse::DescribedGroup> refused;
  std::vector<std::string_view> names =
      PermittedGroups(context, AclOperation::kDescribe, request.groups, &refused);
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  auto response = co_await groups.DescribeGroups(std::move(names), context.api_version, may_hold);
  if (request.include_authorized_operations) {
    for (auto& group : response.groups) {
      if (group.error_code == 0)
        group.authorized_operations = AuthorizedOperations(context, AclResource::Group(group.group_id));
    }
  }
  response.groups.insert(response.groups.end(), refused.begin(), refused.end());
  co_return response;
}

// Serves ListGroups (key 16), which lists the groups that this broker coordinates.
env::Task<kafka::ListGroupsResponse> HandleListGroups(RequestContext& context,
                                                      const kafka::ListGroupsRequest& request,
                                                      coordinator::GroupCoordinator& groups,
                                                      const BrokerConfig& config,
                                                      const metadata::MetadataCache& metadata) {
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  const coordinator::LedPartitions leads =
      PartitionsLedBy(config.node_id, kafka::kConsumerOffsetsTopic, metadata);
  kafka::ListGroupsResponse response = co_await groups.ListGroups(request, may_hold, leads);
  if (IsAllowedOnCluster(context, AclOperation::kDescribe)) co_return response;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  auto listed = std::exchange(response.groups, {});
  for (auto& group : listed) {
    if (slice.IsOver()) co_await slice.Pause();
    if (IsAllowed(context, AclOperation::kDescribe, AclResource::Group(group.group_id), Audit::kIfAllowed))
      response.groups.push_back(std::move(group));
  }
  co_return response;
}

// Serves DeleteGroups (key 42), which deletes empty groups and their committed offsets.
env::Task<kafka::DeleteGroupsResponse> HandleDeleteGroups(RequestContext& context,
                                                          const kafka::DeleteGroupsRequest& request,
                                                          coordinator::GroupCoordinator& groups) {
  std::vector<kafka::DeleteGroupsResponse::DeletableGroupResult> refused;
  std::vector<std::string_view> names =
      PermittedGroups(context, AclOperation::kDelete, request.groups_names, &refused);
  kafka::DeleteGroupsResponse response = co_await groups.DeleteGroups(std::move(names));
  response.results.insert(response.results.end(), refused.begin(), refused.end());
  co_return response;
}

bool IsConsumerProtocolEnabled(const BrokerConfig& config, const metadata::MetadataCache& metadata) {
  return config.group_protocols.consumer.enabled &&
         metadata.Current()->features.Level(metadata::kGroupVersion) >= 1;
}

// Serves ConsumerGroupHeartbeat (key 68), with which a member joins a consumer group, receives its partitions,
// renews its session and leaves (KIP-848).
env::Task<kafka::ConsumerGroupHeartbeatResponse> HandleConsumerGroupHeartbeat(
    RequestContext& context, const kafka::ConsumerGroupHeartbeatRequest& request,
    coordinator::GroupCoordinator& groups, const BrokerConfig& config,
    const metadata::MetadataCache& metadata) {
  ErrorCode refusal = ErrorCode::kUnsupportedVersion;
  if (IsConsumerProtocolEnabled(config, metadata)) {
    refusal = Authorize(context, AclOperation::kRead, AclResource::Group(request.group_id));
  } else {
    log::LimitedWarning(
        "server",
        "Refused a consumer with group.protocol=consumer from {}. The protocol needs the feature "
        "group.version=1, and group.coordinator.rebalance.protocols must list it.",
        context.connection.client_host);
  }
  if (refusal == ErrorCode::kNone && context.authorizer != nullptr && request.subscribed_topic_names)
    refusal = co_await AuthorizeSubscription(context, *request.subscribed_topic_names);
  if (refusal != ErrorCode::kNone) {
    kafka::ConsumerGroupHeartbeatResponse refused;
    refused.error_code = Code(refusal);
    co_return refused;
  }
  // A regular expression silently skips the topics that the client may not describe.
  const coordinator::TopicFilter may_describe =
      NamesAllowing(context, AclOperation::kDescribe, kafka::AclResourceType::kTopic, Audit::kIfAllowed);
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  kafka::ConsumerGroupHeartbeatResponse response =
      co_await groups.ConsumerGroupHeartbeat(origin, request, context.api_version, may_describe);
  RejoinIfGroupWasLost(request.member_epoch, &response.error_code);
  co_return response;
}

// Returns whether the client may describe every topic in the current and the target assignment of `member`.
bool MayDescribeAssignedTopics(const RequestContext& context,
                               const kafka::ConsumerGroupDescribeResponse::Member& member) {
  for (const auto* assignment : {&member.assignment, &member.target_assignment}) {
    for (const auto& topic : assignment->topic_partitions) {
      if (!IsAllowed(context, AclOperation::kDescribe, AclResource::Topic(topic.topic_name))) return false;
    }
  }
  return true;
}

// Serves ConsumerGroupDescribe (key 69), which returns the state and the members of consumer groups (KIP-848).
env::Task<kafka::ConsumerGroupDescribeResponse> HandleConsumerGroupDescribe(
    RequestContext& context, const kafka::ConsumerGroupDescribeRequest& request,
    coordinator::GroupCoordinator& groups, const BrokerConfig& config,
    const metadata::MetadataCache& metadata) {
  // After UNSUPPORTED_VERSION, admin clients send DescribeGroups instead.
  return DescribePermittedGroups<kafka::ConsumerGroupDescribeResponse>(
      context, request, IsConsumerProtocolEnabled(config, metadata),
      std::bind_front(&coordinator::GroupCoordinator::ConsumerGroupDescribe, &groups),
      [&context](const auto& group, size_t member) {
        return MayDescribeAssignedTopics(context, group.members[member]);
      });
}

}  // namespace

void AddGroupApis(ApiTable& table, coordinator::GroupCoordinator& groups, const BrokerConfig& config,
                  const metadata::MetadataCache& metadata, const env::Clock& clock, const LagSource& lag) {
  const OnGroup read(AclOperation::kRead);
  table.Add(Route::kLocal, {0, 9}, {read, &RefuseJoinGroup}, &HandleJoinGroup, groups, clock);
  table.Add(Route::kLocal, {0, 5}, read, &HandleSyncGroup, groups, clock);
  table.Add(Route::kLocal, {0, 4}, read, &HandleHeartbeat, groups);
  table.Add(Route::kLocal, {0, 5}, read, &HandleLeaveGroup, groups);
  table.Add(Route::kLocal, {2, 10}, {read, &RefuseOffsetCommit}, &HandleOffsetCommit, groups);
  table.Add(Route::kLocal, {1, 10}, CheckedByHandler(), &HandleOffsetFetch, groups, lag);
  table.Add(Route::kLocal, {0, 0}, OnGroup(AclOperation::kDelete), &HandleOffsetDelete, groups);
  table.Add(Route::kLocal, {0, 6}, CheckedByHandler(), &HandleDescribeGroups, groups);
  table.Add(Route::kLocal, {0, 5}, CheckedByHandler(), &HandleListGroups, groups, config, metadata);
  table.Add(Route::kLocal, {0, 3}, CheckedByHandler(), &HandleDeleteGroups, groups);
  // As in Apache Kafka, the next two handlers check that the protocol is enabled before any permission.
  table.Add(Route::kLocal, {0, 1}, CheckedByHandler(), &HandleConsumerGroupHeartbeat, groups, config,
            metadata);
  table.Add(Route::kLocal, {0, 1}, CheckedByHandler(), &HandleConsumerGroupDescribe, groups, config,
            metadata);
}

}  // namespace dohle::server
