#include "broker/coordinator/group_coordinator.h"

#include <algorithm>
#include <map>
#include <span>

#include "absl/container/flat_hash_set.h"
#include "broker/coordinator/group_driver.h"
#include "broker/coordinator/membership/heartbeat_interval.h"
#include "broker/coordinator/state/group_limits.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"
#include "lib/env/yield.h"

namespace dohle::coordinator {
namespace {

// Handling a group or an offset counts as this much work towards kMaxBytesPerTurn, in addition to its
// strings.
constexpr size_t kWorkBytesPerGroup = 1024;
constexpr size_t kWorkBytesPerOffset = 256;
constexpr size_t kMaxDeletedGroupsPerTurn = 1000;

using GroupsByPartition = std::map<PartitionIndex, std::vector<std::string_view>>;

// Sorts the distinct ids by the partition of __consumer_offsets that stores them, and otherwise keeps their
// order.
env::Task<GroupsByPartition> DistinctByPartition(std::vector<std::string_view> group_ids,
                                                 int32_t partitions) {
  GroupsByPartition by_partition;
  absl::flat_hash_set<kafka::Text> seen;
  auto slice = env::TimeSlice::WithMaxWork(kMaxBytesPerTurn);
  for (const std::string_view id : group_ids) {
    if (seen.insert(kafka::Text(id)).second)
      by_partition[kafka::PartitionForGroup(id, partitions)].push_back(id);
    if (slice.IsOver(kWorkBytesPerGroup + id.size())) co_await slice.Pause();
  }
  co_return by_partition;
}

// Estimates the memory of the members' descriptions.
size_t DescribedMemberBytes(const kafka::DescribeGroupsResponse::DescribedGroup& group) {
  size_t bytes = 0;
  for (const auto& member : group.members) {
    bytes += sizeof(member) + 2 * member.member_id.size() + member.client_id.size() +
             member.member_metadata.size() + member.member_assignment.size();
  }
  return bytes;
}

size_t DescribedMemberBytes(const kafka::ConsumerGroupDescribeResponse::DescribedGroup& group) {
  size_t bytes = 0;
  for (const auto& member : group.members) {
    bytes += sizeof(member) + member.member_id.size() + member.client_id.size();
    for (const auto* text : {&member.instance_id, &member.rack_id, &member.subscribed_topic_regex})
      bytes += *text ? (*text)->size() : 0;
    for (const kafka::Text& topic : member.subscribed_topic_names) bytes += sizeof(topic) + topic.size();
    for (const auto* assignment : {&member.assignment, &member.target_assignment}) {
      for (const auto& topic : assignment->topic_partitions)
        bytes += sizeof(topic) + topic.topic_name.size() + topic.partitions.size() * sizeof(int32_t);
    }
  }
  return bytes;
}

// The topology counts as a part of the members.
size_t DescribedMemberBytes(const kafka::StreamsGroupDescribeResponse::DescribedGroup& group) {
  return StreamsDescriptionBytes(group);
}

size_t DescribedMemberBytes(const kafka::ShareGroupDescribeResponse::DescribedGroup& group) {
  size_t bytes = 0;
  for (const auto& member : group.members) {
    bytes += sizeof(member) + member.client_id.size() + (member.rack_id ? member.rack_id->size() : 0);
    for (const kafka::Text& topic : member.subscribed_topic_names) bytes += sizeof(topic) + topic.size();
    for (const auto& topic : member.assignment.topic_partitions)
      bytes += sizeof(topic) + topic.topic_name.size() + topic.partitions.size() * sizeof(int32_t);
  }
  return bytes;
}

template <typename R>
void AddDescribeError(std::string_view group_id, ErrorCode error, R* response) {
  response->groups.push_back({.error_code = Code(error), .group_id = Own(group_id)});
}

// Serves DescribeGroups or ConsumerGroupDescribe. `describe_one` returns the entry of one group.
template <typename R>
env::Task<R> DescribeAll(
    const GroupShards& shards, std::vector<std::string_view> group_ids, ResponseGate may_hold,
    std::function<typename R::DescribedGroup(const GroupShard&, std::string_view)> describe_one) {
  R response;
  if (group_ids.size() > kMaxGroupRequestElements) {
    AddDescribeError(group_ids.front(), ErrorCode::kInvalidRequest, &response);
    co_return response;
  }
  const auto partitions = static_cast<int32_t>(shards.All()->size());
  const GroupsByPartition by_partition = co_await DistinctByPartition(std::move(group_ids), partitions);
  // The vector must not grow later, because that would happen in the lane of a shard.
  size_t group_count = 0;
  for (const auto& entry : by_partition) group_count += entry.second.size();
  response.groups.reserve(group_count);
  size_t member_bytes = 0;
  for (const auto& entry : by_partition) {
    const std::vector<std::string_view>& ids = entry.second;
    size_t next = 0;
    ErrorCode error = ErrorCode::kNone;
    while (next < ids.size() && error == ErrorCode::kNone && member_bytes < kMaxGroupResponseBytes) {
      const size_t response_bytes =
          member_bytes + response.groups.size() * sizeof(typename R::DescribedGroup);
      if (may_hold && !may_hold(response_bytes)) co_return R();
      if (next > 0) co_await env::Yield();
      absl::AnyInvocable<void(const GroupShard&)> describe = [&](const GroupShard& shard) {
        for (size_t work_bytes = 0; next < ids.size() && work_bytes < kMaxBytesPerTurn; ++next) {
          response.groups.push_back(describe_one(shard, ids[next]));
          const size_t bytes = DescribedMemberBytes(response.groups.back());
          member_bytes += bytes;
          work_bytes += kWorkBytesPerGroup + bytes;
        }
      };
      error = co_await shards.For(ids.front()).Inspect(std::move(describe));
    }
    if (error == ErrorCode::kNone) error = ErrorCode::kCoordinatorLoadInProgress;
    for (; next < ids.size(); ++next) AddDescribeError(ids[next], error, &response);
  }
  DOHLE_CHECK(response.groups.size() == group_count);
  co_return response;
}

// Deletes the states of the share groups among `ids`, which belong to one shard. Returns the IDs without those for
// which this has failed, and adds their errors to `response`.
env::Task<std::vector<std::string_view>> DeleteShareStates(GroupDriver& driver, const ShareRequests& requests,
                                                           std::vector<std::string_view> ids,
                                                           kafka::DeleteGroupsResponse* response) {
  std::vector<std::string_view> kept;
  for (size_t next = 0; next < ids.size();) {
    if (next > 0) co_await env::Yield();
    bool has_states = false;
    absl::AnyInvocable<void(const GroupShard&)> search = [&](const GroupShard& shard) {
      for (const size_t end = std::min(ids.size(), next + kMaxDeletedGroupsPerTurn); next < end; ++next) {
        const ShareGroup* group = shard.FindShareGroup(ids[next]);
        has_states = group != nullptr && !group->state_topics().empty();
        if (has_states) return;
        kept.push_back(ids[next]);
      }
    };
    const ErrorCode unavailable = co_await driver.Inspect(std::move(search));
    if (unavailable != ErrorCode::kNone) {
      for (; next < ids.size(); ++next) response->results.push_back({Own(ids[next]), Code(unavailable)});
    }
    if (!has_states) continue;
    const std::string_view id = ids[next++];
    const ErrorCode error = co_await requests.DeleteAllOffsets(id);
    if (error == ErrorCode::kNone) {
      kept.push_back(id);
    } else {
      response->results.push_back({Own(id), Code(error)});
    }
  }
  co_return kept;
}

env::Task<void> DeleteTopics(std::shared_ptr<GroupDriver> shard,
                             std::shared_ptr<const std::vector<DeletedTopic>> topics) {
  // This number of turns can delete more offsets than fit into the memory budget. A limit is needed because a
  // failed write restores its offsets, and the next turn then finds them again.
  constexpr int kMaxTurns = 1000;
  for (int turn = 0; turn < kMaxTurns; ++turn) {
    bool finished = true;
    GroupDriver::Operation operation = [&topics, &finished](GroupShard& groups, RequestId, Instant now) {
      return groups.OnTopicsDeleted(*topics, now, &finished);
    };
    co_await shard->ExecuteWithoutResponse(std::move(operation));
    if (finished) break;
    co_await env::Sleep(absl::Milliseconds(50));
  }
}

env::Task<void> NotifyOfGrowingTopics(std::shared_ptr<GroupDriver> shard, std::vector<std::string> topics) {
  GroupDriver::Operation operation = [&topics](GroupShard& groups, RequestId, Instant now) {
    return groups.OnTopicsGrowing(topics, now);
  };
  co_await shard->ExecuteWithoutResponse(std::move(operation));
}

}  // namespace

GroupCoordinator::GroupCoordinator(const GroupConfig& config, Parts parts)
    : config_(config),
      topics_(parts.topics),
      budget_(std::make_shared<GroupBudget>(config.max_bytes, config.max_bytes_per_address)),
      shards_(std::make_unique<GroupShards>(
          ShardParts{parts.clock, parts.blocking_pool, parts.log, "__consumer_offsets",
                     static_cast<kafka::Codec>(config.offsets_topic_compression_codec),
                     static_cast<size_t>(config.offsets_load_buffer_size), /*reload_on_divergence=*/false,
                     parts.gate},
          std::move(parts.executors),
          // A driver can outlive the coordinator, so it has its own copy of the configuration.
          [config, &random = parts.random, topics = &parts.topics, budget = budget_,
           metadata = parts.consumer_metadata, observer = parts.on_rebalance] {
            auto shard = std::make_unique<GroupShard>(config, random, topics, budget, metadata);
            shard->set_rebalance_observer(observer);
            return shard;
          })),
      offsets_(*shards_, parts.topics, std::move(parts.restore_barrier), import_gate_),
      share_requests_(*shards_, parts.topics, parts.share_persister, import_gate_) {
  shards_->Resize(config.offsets_topic_num_partitions);
}

GroupCoordinator::~GroupCoordinator() = default;

void GroupCoordinator::OnTopicFound(int32_t partitions) { shards_->Resize(partitions); }

int32_t GroupCoordinator::partition_count() const { return static_cast<int32_t>(shards_->All()->size()); }

void GroupCoordinator::OnElected(PartitionIndex partition, LeaderEpoch leader_epoch) {
  if (GroupDriver* shard = shards_->Find(partition)) shard->Elect(leader_epoch);
}

void GroupCoordinator::OnResigned(PartitionIndex partition, LeaderEpoch leader_epoch) {
  if (GroupDriver* shard = shards_->Find(partition)) shard->Resign(leader_epoch);
}

void GroupCoordinator::OnDeleted(PartitionIndex partition) {
  if (GroupDriver* shard = shards_->Find(partition)) shard->Delete();
}

void GroupCoordinator::OnTopicsDeleted(std::vector<DeletedTopic> topics) {
  const auto shared = std::make_shared<const std::vector<DeletedTopic>>(std::move(topics));
  const auto all = shards_->All();
  for (GroupDriver* shard : *all)
    env::Spawn(shard->executor(), DeleteTopics(shard->shared_from_this(), shared));
}

void GroupCoordinator::OnTopicsGrowing(const std::vector<std::string>& topics) {
  const auto all = shards_->All();
  for (GroupDriver* shard : *all)
    env::Spawn(shard->executor(), NotifyOfGrowingTopics(shard->shared_from_this(), topics));
}

env::Task<ErrorCode> GroupCoordinator::WriteMarker(PartitionIndex partition,
                                                   const kafka::TransactionMarker& marker) {
  GroupDriver* shard = shards_->Find(partition);
  if (shard == nullptr) co_return ErrorCode::kNotLeaderOrFollower;
  GroupDriver::Operation operation = [&marker](GroupShard& groups, RequestId id, Instant now) {
    return groups.WriteMarker(id, marker, now);
  };
  const auto outcome = co_await shard->Execute(std::move(operation), /*writes=*/true);
  // A transaction coordinator would give the marker up after the errors that group members get.
  if (outcome.error != ErrorCode::kNone) co_return ErrorCode::kNotLeaderOrFollower;
  const ErrorCode error = std::get<MarkerResponse>(*outcome.response).error;
  co_return error == ErrorCode::kNotCoordinator ? ErrorCode::kNotLeaderOrFollower : error;
}

CoordinatorStats GroupCoordinator::Stats() const {
  CoordinatorStats stats{budget_->used_bytes(), budget_->max_bytes(), budget_->refusals()};
  const auto all = shards_->All();
  for (const GroupDriver* shard : *all) stats.unreadable_records += shard->unreadable_records();
  return stats;
}

PartitionIndex GroupCoordinator::PartitionFor(std::string_view group_id) const {
  return kafka::PartitionForGroup(group_id, partition_count());
}

env::Task<kafka::JoinGroupResponse> GroupCoordinator::JoinGroup(RequestOrigin origin,
                                                                const kafka::JoinGroupRequest& request,
                                                                int16_t version,
                                                                std::function<void()> on_consumed) {
  if (request.group_id.empty()) co_return JoinError(request.member_id, ErrorCode::kInvalidGroupId);
  if (request.session_timeout_ms < config_.group_min_session_timeout_ms ||
      request.session_timeout_ms > config_.group_max_session_timeout_ms) {
    co_return JoinError(request.member_id, ErrorCode::kInvalidSessionTimeout);
  }
  if (request.protocols.size() > kMaxGroupRequestElements) {
    co_return JoinError(request.member_id, ErrorCode::kInvalidRequest);
  }
  GroupDriver::Operation operation = [&, version](GroupShard& shard, RequestId id, Instant now) {
    Effects effects = shard.Join({id, version, origin.client_id, origin.client_host}, request, now);
    if (on_consumed) on_consumed();
    return effects;
  };
  auto outcome = co_await shards_->For(request.group_id).Execute(std::move(operation), /*writes=*/true);
  co_return Unwrap<kafka::JoinGroupResponse>(std::move(outcome));
}

env::Task<kafka::SyncGroupResponse> GroupCoordinator::SyncGroup(const kafka::SyncGroupRequest& request,
                                                                int16_t version,
                                                                std::function<void()> on_consumed,
                                                                RequestOrigin origin) {
  // Since version 5, the request must name the group's protocol type and protocol (KIP-559).
  if (version >= 5 && (!request.protocol_type || !request.protocol_name)) {
    co_return SyncError(ErrorCode::kInconsistentGroupProtocol);
  }
  if (request.group_id.empty()) co_return SyncError(ErrorCode::kInvalidGroupId);
  if (request.assignments.size() > kMaxGroupRequestElements) co_return SyncError(ErrorCode::kInvalidRequest);
  GroupDriver::Operation operation = [&, version](GroupShard& shard, RequestId id, Instant now) {
    Effects effects = shard.Sync({id, version, origin.client_id, origin.client_host}, request, now);
    if (on_consumed) on_consumed();
    return effects;
  };
  auto outcome = co_await shards_->For(request.group_id).Execute(std::move(operation), /*writes=*/true);
  co_return Unwrap<kafka::SyncGroupResponse>(std::move(outcome));
}

env::Task<kafka::HeartbeatResponse> GroupCoordinator::Heartbeat(const kafka::HeartbeatRequest& request,
                                                                int16_t version) {
  kafka::HeartbeatResponse response;
  if (request.group_id.empty()) {
    response.error_code = Code(ErrorCode::kInvalidGroupId);
    co_return response;
  }
  GroupDriver::Operation operation = [&request, version](GroupShard& shard, RequestId id, Instant now) {
    return shard.Heartbeat({id, version, {}, {}}, request, now);
  };
  auto outcome = co_await shards_->For(request.group_id).Execute(std::move(operation));
  // Sessions do not expire while the shard is loading, so the heartbeat succeeds.
  if (outcome.error == ErrorCode::kCoordinatorLoadInProgress) co_return response;
  co_return Unwrap(std::move(outcome), response);
}

env::Task<kafka::LeaveGroupResponse> GroupCoordinator::LeaveGroup(const kafka::LeaveGroupRequest& request,
                                                                  int16_t version) {
  kafka::LeaveGroupResponse response;
  if (request.group_id.empty()) {
    response.error_code = Code(ErrorCode::kInvalidGroupId);
    co_return response;
  }
  if (request.members.size() > kMaxGroupRequestElements) {
    response.error_code = Code(ErrorCode::kInvalidRequest);
    co_return response;
  }
  // Before version 3, the request names a single member at the top level.
  kafka::LeaveGroupRequest of_one;
  if (version < 3) {
    of_one.group_id = request.group_id;
    of_one.members.emplace_back().member_id = request.member_id;
  }
  const kafka::LeaveGroupRequest& normalized = version < 3 ? of_one : request;
  GroupDriver::Operation operation = [&normalized, version](GroupShard& shard, RequestId id, Instant now) {
    return shard.Leave({id, version, {}, {}}, normalized, now);
  };
  auto outcome = co_await shards_->For(request.group_id).Execute(std::move(operation));
  response = Unwrap<kafka::LeaveGroupResponse>(std::move(outcome));
  if (version < 3 && response.error_code == 0 && !response.members.empty()) {
    response.error_code = response.members.front().error_code;
    response.members.clear();
  }
  co_return response;
}

env::Task<kafka::ConsumerGroupHeartbeatResponse> GroupCoordinator::ConsumerGroupHeartbeat(
    RequestOrigin origin, const kafka::ConsumerGroupHeartbeatRequest& request, int16_t version,
    TopicFilter may_describe) {
  if (const auto error = ValidateConsumerHeartbeat(request, version, config_))
    co_return ErrorResponse<kafka::ConsumerGroupHeartbeatResponse>(*error);
  GroupDriver& driver = shards_->For(request.group_id);
  std::optional<RegexJob> job;
  const auto heartbeat = [&](GroupShard& shard, RequestId id, Instant now) {
    return shard.ConsumerHeartbeat({id, version, origin.client_id, origin.client_host}, request, now, &job);
  };
  GroupDriver::Operation operation = std::cref(heartbeat);  // A reference needs no allocation.
  auto outcome = co_await driver.Execute(std::move(operation), /*writes=*/true);
  auto response = Unwrap<kafka::ConsumerGroupHeartbeatResponse>(std::move(outcome));
  if (!job || response.error_code != 0) co_return response;
  co_await RunRegexJob(&*job, &may_describe);
  bool changed = false;
  GroupDriver::Operation store = [&job, &origin, &changed](GroupShard& shard, RequestId, Instant now) {
    return shard.OnRegexResolved(*std::move(job), origin.client_host, now, &changed);
  };
  co_await driver.ExecuteWithoutResponse(std::move(store));
  // The member's next heartbeat computes the target for the new topics.
  if (changed)
    response.heartbeat_interval_ms = std::min(response.heartbeat_interval_ms, kShortHeartbeatIntervalMs);
  co_return response;
}

env::Task<kafka::StreamsGroupHeartbeatResponse> GroupCoordinator::StreamsGroupHeartbeat(
    RequestOrigin origin, const kafka::StreamsGroupHeartbeatRequest& request, MissingStreamsTopics* missing) {
  ParsedStreamsHeartbeat parsed;
  if (const auto error = ParseStreamsHeartbeat(request, topics_, &parsed))
    co_return ErrorResponse<kafka::StreamsGroupHeartbeatResponse>(*error);
  const auto heartbeat = [&](GroupShard& shard, RequestId id, Instant now) {
    return shard.StreamsHeartbeat({id, 0, origin.client_id, origin.client_host}, parsed, now, missing);
  };
  GroupDriver::Operation operation = std::cref(heartbeat);
  auto outcome = co_await shards_->For(request.group_id).Execute(std::move(operation), /*writes=*/true);
  co_return Unwrap<kafka::StreamsGroupHeartbeatResponse>(std::move(outcome));
}

env::Task<kafka::DescribeGroupsResponse> GroupCoordinator::DescribeGroups(
    std::vector<std::string_view> group_ids, int16_t version, ResponseGate may_hold) {
  return DescribeAll<kafka::DescribeGroupsResponse>(
      *shards_, std::move(group_ids), std::move(may_hold),
      [version](const GroupShard& shard, std::string_view id) { return shard.Describe(id, version); });
}

env::Task<kafka::ConsumerGroupDescribeResponse> GroupCoordinator::ConsumerGroupDescribe(
    std::vector<std::string_view> group_ids, ResponseGate may_hold) {
  return DescribeAll<kafka::ConsumerGroupDescribeResponse>(
      *shards_, std::move(group_ids), std::move(may_hold),
      [](const GroupShard& shard, std::string_view id) { return shard.DescribeConsumerGroup(id); });
}

env::Task<kafka::StreamsGroupDescribeResponse> GroupCoordinator::StreamsGroupDescribe(
    std::vector<std::string_view> group_ids, ResponseGate may_hold) {
  return DescribeAll<kafka::StreamsGroupDescribeResponse>(
      *shards_, std::move(group_ids), std::move(may_hold),
      [](const GroupShard& shard, std::string_view id) { return shard.DescribeStreamsGroup(id); });
}

env::Task<kafka::ShareGroupDescribeResponse> GroupCoordinator::ShareGroupDescribe(
    std::vector<std::string_view> group_ids, ResponseGate may_hold) {
  return DescribeAll<kafka::ShareGroupDescribeResponse>(*shards_, std::move(group_ids), std::move(may_hold),
                                                        &GroupShard::DescribeShareGroup);
}

env::Task<kafka::ListGroupsResponse> GroupCoordinator::ListGroups(const kafka::ListGroupsRequest& request,
                                                                  ResponseGate may_hold,
                                                                  LedPartitions leads) {
  kafka::ListGroupsResponse response;
  if (request.states_filter.size() + request.types_filter.size() > kMaxGroupRequestElements) {
    response.error_code = Code(ErrorCode::kInvalidRequest);
    co_return response;
  }
  const GroupFilter filter(request);
  const auto all = shards_->All();
  auto slice = env::TimeSlice::WithMaxWork(kMaxBytesPerTurn);
  size_t response_bytes = 0;
  for (GroupDriver* shard : *all) {
    const size_t listed_before = response.groups.size();
    size_t group_count = 0;
    absl::AnyInvocable<void(const GroupShard&)> list = [&](const GroupShard& groups) {
      groups.List(filter, &response.groups);
      group_count = groups.group_count();
    };
    const ErrorCode error = co_await shard->Inspect(std::move(list));
    for (const auto& group : std::span(response.groups).subspan(listed_before)) {
      response_bytes += sizeof(group) + group.group_id.size() + group.protocol_type.size();
    }
    if (may_hold && !may_hold(response_bytes)) co_return kafka::ListGroupsResponse();
    if (slice.IsOver(group_count * kWorkBytesPerGroup)) co_await slice.Pause();
    const bool foreign = error == ErrorCode::kNotCoordinator && !(leads && leads(shard->partition()));
    if (error == ErrorCode::kNone || foreign) continue;
    response.groups.clear();
    response.error_code = Code(ErrorCode::kCoordinatorLoadInProgress);
    co_return response;
  }
  co_return response;
}

env::Task<kafka::DeleteGroupsResponse> GroupCoordinator::DeleteGroups(
    std::vector<std::string_view> group_ids) {
  kafka::DeleteGroupsResponse response;
  if (group_ids.size() > kMaxGroupRequestElements) {
    response.results.emplace_back().group_id = Own(group_ids.front());
    response.results.back().error_code = Code(ErrorCode::kInvalidRequest);
    co_return response;
  }
  const GroupsByPartition by_partition =
      co_await DistinctByPartition(std::move(group_ids), partition_count());
  for (const auto& entry : by_partition) {
    const std::vector<std::string_view> deletable = co_await DeleteShareStates(
        shards_->For(entry.second.front()), share_requests_, entry.second, &response);
    const std::span<const std::string_view> all_ids = deletable;
    for (size_t next = 0; next < all_ids.size();) {
      if (next > 0) co_await env::Yield();
      const auto turn = all_ids.subspan(next, std::min(all_ids.size() - next, kMaxDeletedGroupsPerTurn));
      const std::vector<std::string_view> ids(turn.begin(), turn.end());
      GroupDriver::Operation operation = [&ids](GroupShard& shard, RequestId id, Instant now) {
        return shard.DeleteGroups({id, 0, {}, {}}, ids, now);
      };
      auto outcome = co_await shards_->For(ids.front()).Execute(std::move(operation), /*writes=*/true);
      kafka::DeleteGroupsResponse failed;
      if (outcome.error != ErrorCode::kNone) {
        for (const std::string_view id : ids) failed.results.emplace_back().group_id = Own(id);
      }
      kafka::DeleteGroupsResponse part = Unwrap(std::move(outcome), std::move(failed));
      DOHLE_CHECK(!part.results.empty() && part.results.size() <= ids.size());
      next += part.results.size();
      std::move(part.results.begin(), part.results.end(), std::back_inserter(response.results));
    }
  }
  co_return response;
}

env::Task<void> GroupCoordinator::VisitGroups(GroupVisitor visitor, std::set<PartitionIndex>* examined) {
  const auto all = shards_->All();
  for (GroupDriver* shard : *all) {
    std::vector<std::string> ids;
    absl::AnyInvocable<void(const GroupShard&)> list = [&ids](const GroupShard& groups) {
      ids = groups.GroupIds();
    };
    ErrorCode error = co_await shard->Inspect(std::move(list));
    for (size_t next = 0; next < ids.size() && error == ErrorCode::kNone;) {
      absl::AnyInvocable<void(const GroupShard&)> visit = [&](const GroupShard& groups) {
        for (size_t work_bytes = 0; next < ids.size() && work_bytes < kMaxBytesPerTurn; ++next) {
          groups.Visit(ids[next], [&](const GroupView& view) {
            visitor(shard->partition(), view);
            work_bytes +=
                kWorkBytesPerGroup + view.group.member_bytes() + view.offsets.size() * kWorkBytesPerOffset;
          });
        }
      };
      error = co_await shard->Inspect(std::move(visit));
      co_await env::Yield();
    }
    if (examined != nullptr && error == ErrorCode::kNone) examined->insert(shard->partition());
  }
}

}  // namespace dohle::coordinator
