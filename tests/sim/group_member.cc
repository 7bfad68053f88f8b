#include "tests/sim/group_member.h"

#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/consumer_protocol_subscription.h"
#include "lib/kafka/messages/find_coordinator_request.h"
#include "lib/kafka/messages/find_coordinator_response.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/heartbeat_response.h"
#include "lib/kafka/messages/join_group_request.h"
#include "lib/kafka/messages/join_group_response.h"
#include "lib/kafka/messages/leave_group_request.h"
#include "lib/kafka/messages/leave_group_response.h"
#include "lib/kafka/messages/sync_group_request.h"
#include "lib/kafka/messages/sync_group_response.h"

namespace dohle::sim {
namespace {

using kafka::ErrorCode;

constexpr int16_t kJoinVersion = 9;
constexpr int16_t kSyncVersion = 5;
constexpr int16_t kHeartbeatVersion = 4;
constexpr int16_t kLeaveVersion = 5;
constexpr std::string_view kProtocol = "dealt";
const absl::Duration kHeartbeatInterval = absl::Seconds(1);

}  // namespace

env::Task<bool> FindCoordinator(Client* client, std::string group) {
  kafka::FindCoordinatorRequest request;
  request.coordinator_keys.push_back(kafka::Text::Copy(group));
  auto response =
      co_await client->Call<kafka::FindCoordinatorResponse>(RequestTarget::Any(), std::move(request), 4);
  co_return response.ok() && response->message.coordinators.at(0).error_code == 0;
}

env::Task<bool> GroupMember::Join() {
  const bool found = co_await FindCoordinator(&client_, group_);
  if (!found) co_return false;
  kafka::ConsumerProtocolSubscription subscription;
  for (const TopicPartition& partition : partitions_)
    subscription.topics.push_back(kafka::Text::Copy(partition.topic));
  kafka::JoinGroupRequest request;
  request.group_id = kafka::Text::Copy(group_);
  request.session_timeout_ms = 6000;
  request.rebalance_timeout_ms = 3000;
  request.member_id = kafka::Text::Copy(member_id_);
  request.protocol_type = "consumer";
  request.protocols.push_back({kProtocol, kafka::Text(kafka::EncodeVersionPrefixed(subscription, 0))});
  auto response =
      co_await client_.Call<kafka::JoinGroupResponse>(coordinator_, std::move(request), kJoinVersion);
  if (!response.ok()) co_return false;
  const kafka::JoinGroupResponse& joined = response->message;
  const ErrorCode error = kafka::ErrorFromCode(joined.error_code);
  if (error == ErrorCode::kMemberIdRequired) {
    member_id_ = std::string(joined.member_id.view());
    co_return co_await Join();
  }
  if (error == ErrorCode::kUnknownMemberId) member_id_.clear();
  if (error != ErrorCode::kNone) co_return false;
  member_id_ = std::string(joined.member_id.view());
  generation_ = joined.generation_id;
  std::vector<std::string> members;
  for (const auto& member : joined.members) members.emplace_back(member.member_id.view());
  co_return co_await Sync(std::move(members));
}

env::Task<bool> GroupMember::Sync(std::vector<std::string> members) {
  kafka::SyncGroupRequest request;
  request.group_id = kafka::Text::Copy(group_);
  request.generation_id = generation_;
  request.member_id = kafka::Text::Copy(member_id_);
  request.protocol_type = "consumer";
  request.protocol_name = kProtocol;
  for (size_t m = 0; m < members.size(); ++m) {
    kafka::ConsumerProtocolAssignment assignment;
    for (size_t p = m; p < partitions_.size(); p += members.size()) {
      auto& assigned = assignment.assigned_partitions.emplace_back();
      assigned.topic = kafka::Text::Copy(partitions_[p].topic);
      assigned.partitions = {partitions_[p].partition.value()};
    }
    auto& one = request.assignments.emplace_back();
    one.member_id = kafka::Text::Copy(members[m]);
    one.assignment = kafka::Text(kafka::EncodeVersionPrefixed(assignment, 0));
  }
  auto response =
      co_await client_.Call<kafka::SyncGroupResponse>(coordinator_, std::move(request), kSyncVersion);
  if (!response.ok() || response->message.error_code != 0) co_return false;
  kafka::ConsumerProtocolAssignment assignment;
  if (!kafka::DecodeVersionPrefixed(response->message.assignment.view(), &assignment).ok()) co_return false;
  assignment_.clear();
  for (const auto& topic : assignment.assigned_partitions) {
    for (const int32_t index : topic.partitions)
      assignment_.push_back({std::string(topic.topic.view()), PartitionIndex(index)});
  }
  co_return true;
}

env::Task<bool> GroupMember::KeepAlive() {
  if (client_.now() - last_heartbeat_ < kHeartbeatInterval) co_return true;
  last_heartbeat_ = client_.now();
  kafka::HeartbeatRequest request;
  request.group_id = kafka::Text::Copy(group_);
  request.generation_id = generation_;
  request.member_id = kafka::Text::Copy(member_id_);
  auto response =
      co_await client_.Call<kafka::HeartbeatResponse>(coordinator_, std::move(request), kHeartbeatVersion);
  if (!response.ok()) co_return false;
  if (kafka::ErrorFromCode(response->message.error_code) == ErrorCode::kUnknownMemberId) member_id_.clear();
  co_return response->message.error_code == 0;
}

env::Task<void> GroupMember::Leave() {
  kafka::LeaveGroupRequest request;
  request.group_id = kafka::Text::Copy(group_);
  request.members.emplace_back().member_id = kafka::Text::Copy(std::exchange(member_id_, {}));
  (void)co_await client_.Call<kafka::LeaveGroupResponse>(coordinator_, std::move(request), kLeaveVersion);
}

}  // namespace dohle::sim
