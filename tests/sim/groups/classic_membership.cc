#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "lib/base/check.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/consumer_protocol_subscription.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/heartbeat_response.h"
#include "lib/kafka/messages/join_group_request.h"
#include "lib/kafka/messages/join_group_response.h"
#include "lib/kafka/messages/leave_group_request.h"
#include "lib/kafka/messages/leave_group_response.h"
#include "lib/kafka/messages/sync_group_request.h"
#include "lib/kafka/messages/sync_group_response.h"
#include "tests/sim/groups/membership.h"

namespace dohle::sim::groups {
namespace {

using kafka::ErrorCode;

constexpr std::string_view kProtocolName = "round-robin";

// The following two functions convert the partition lists of subscriptions and assignments.
template <typename Topic>
std::set<TopicPartition> ReadPartitions(const std::vector<Topic>& topics) {
  std::set<TopicPartition> partitions;
  for (const Topic& topic : topics) {
    for (const int32_t index : topic.partitions)
      partitions.insert({std::string(topic.topic.view()), PartitionIndex(index)});
  }
  return partitions;
}

template <typename Topic>
void AppendPartition(const TopicPartition& partition, std::vector<Topic>* topics) {
  if (topics->empty() || topics->back().topic.view() != partition.topic)
    topics->emplace_back().topic = kafka::Text::Copy(partition.topic);
  topics->back().partitions.push_back(partition.partition.value());
}

// Does the work of the group's leader. It deals the partitions to their subscribers in turn, and withholds
// those that another member still owns. That member revokes them and starts the next rebalance.
void DealPartitions(const kafka::JoinGroupResponse& joined, const KnownTopics& topics,
                    kafka::SyncGroupRequest* sync) {
  const size_t members = joined.members.size();
  std::vector<kafka::ConsumerProtocolSubscription> subscriptions(members);
  std::map<TopicPartition, std::set<size_t>> owners;
  for (size_t m = 0; m < members; ++m) {
    DOHLE_CHECK(kafka::DecodeVersionPrefixed(joined.members[m].metadata.view(), &subscriptions[m]).ok());
    for (const TopicPartition& partition : ReadPartitions(subscriptions[m].owned_partitions))
      owners[partition].insert(m);
  }
  std::vector<kafka::ConsumerProtocolAssignment> assignments(members);
  size_t turn = 0;
  for (const auto& [topic, count] : topics.partitions) {
    std::vector<size_t> subscribers;
    for (size_t m = 0; m < members; ++m) {
      if (std::ranges::count(subscriptions[m].topics, std::string_view(topic), &kafka::Text::view) > 0)
        subscribers.push_back(m);
    }
    for (int32_t i = 0; i < count && !subscribers.empty(); ++i) {
      const TopicPartition partition{topic, PartitionIndex(i)};
      const size_t m = subscribers[turn++ % subscribers.size()];
      owners[partition].erase(m);
      if (owners[partition].empty()) AppendPartition(partition, &assignments[m].assigned_partitions);
    }
  }
  for (size_t m = 0; m < members; ++m) {
    auto& one = sync->assignments.emplace_back();
    one.member_id = kafka::Text::Copy(joined.members[m].member_id.view());
    one.assignment = kafka::Text(kafka::EncodeVersionPrefixed(assignments[m], 3));
  }
}

class ClassicMembership final : public Membership {
 public:
  ClassicMembership(Member& member, bool cooperative)
      : member_(member),
        workload_(member.workload()),
        cooperative_(cooperative),
        subscription_version_(static_cast<int16_t>(workload_.random.Between(cooperative ? 1 : 0, 3))) {
    member.identity().epoch = -1;
  }

  env::Task<void> Step() override {
    // Only the leader reacts to changed topics.
    if (dealt_ && *dealt_ != workload_.topics.partitions) must_join_ = true;
    if (must_join_ && !cooperative_) member_.Assign({});
    if (must_join_ && !member_.revoking()) {
      co_await Join();
      if (must_join_) co_await env::Sleep(workload_.BetweenMs(0, 300));
    } else if (member_.now() >= heartbeat_due_at_) {
      co_await Heartbeat();
    }
  }

  env::Task<void> Leave() override {
    if (member_.identity().instance_id) co_return;
    kafka::LeaveGroupRequest request;
    request.group_id = kafka::Text::Copy(workload_.group);
    request.members.emplace_back().member_id = kafka::Text::Copy(member_.identity().member_id);
    (void)co_await member_.Call<kafka::LeaveGroupResponse>(std::move(request), 5);
  }

 private:
  template <typename Request>
  Request Identify() {
    const Member::Identity& identity = member_.identity();
    Request request;
    request.group_id = kafka::Text::Copy(workload_.group);
    request.member_id = kafka::Text::Copy(identity.member_id);
    if (identity.instance_id) request.group_instance_id = kafka::Text::Copy(*identity.instance_id);
    return request;
  }

  kafka::JoinGroupRequest JoinRequest() {
    kafka::ConsumerProtocolSubscription subscription;
    for (const std::string& topic : member_.identity().subscription.topics)
      subscription.topics.push_back(kafka::Text::Copy(topic));
    for (const auto& [partition, position] : member_.owned())
      AppendPartition(partition, &subscription.owned_partitions);
    if (subscription_version_ >= 2) subscription.generation_id = member_.identity().epoch;
    auto request = Identify<kafka::JoinGroupRequest>();
    request.session_timeout_ms = workload_.session_timeout_ms;
    request.rebalance_timeout_ms = workload_.rebalance_timeout_ms;
    request.protocol_type = "consumer";
    request.protocols.push_back(
        {kProtocolName, kafka::Text(kafka::EncodeVersionPrefixed(subscription, subscription_version_))});
    return request;
  }

  env::Task<void> Join() {
    kafka::JoinGroupRequest request = JoinRequest();
    auto response = co_await member_.Call<kafka::JoinGroupResponse>(std::move(request), 9);
    if (!response.ok()) co_return;
    const kafka::JoinGroupResponse& joined = response->message;
    if (kafka::ErrorFromCode(joined.error_code) == ErrorCode::kMemberIdRequired) {
      member_.identity().member_id = joined.member_id.view();
      co_return;
    }
    if (!Succeeded("JoinGroup", joined.error_code)) co_return;
    member_.identity().member_id = joined.member_id.view();
    member_.identity().epoch = joined.generation_id;
    member_.OnJoined(/*consumer_group=*/joined.leader.view().empty());
    auto sync = Identify<kafka::SyncGroupRequest>();
    sync.generation_id = joined.generation_id;
    sync.protocol_type = "consumer";
    sync.protocol_name = kProtocolName;
    dealt_.reset();
    if (joined.skip_assignment) {
      dealt_.emplace();  // A restarted static leader does not know which topics its predecessor has dealt.
    } else if (!joined.members.empty()) {
      dealt_ = workload_.topics.partitions;
      DealPartitions(joined, workload_.topics, &sync);
    }
    co_await Sync(std::move(sync));
  }

  env::Task<void> Sync(kafka::SyncGroupRequest request) {
    const Member::Attempt attempt = member_.BeginAttempt();
    auto response = co_await member_.Call<kafka::SyncGroupResponse>(std::move(request), 5);
    if (!response.ok() || !Succeeded("SyncGroup", response->message.error_code)) co_return;
    const std::string_view bytes = response->message.assignment.view();
    kafka::ConsumerProtocolAssignment assignment;
    DOHLE_CHECK(bytes.empty() || kafka::DecodeVersionPrefixed(bytes, &assignment).ok());
    member_.Assign(ReadPartitions(assignment.assigned_partitions));
    must_join_ = member_.revoking();
    if (!must_join_) member_.OnCleanHeartbeat(attempt);
    heartbeat_due_at_ = member_.now() + absl::Milliseconds(workload_.heartbeat_interval_ms);
  }

  env::Task<void> Heartbeat() {
    heartbeat_due_at_ = member_.now() + absl::Milliseconds(workload_.heartbeat_interval_ms);
    auto request = Identify<kafka::HeartbeatRequest>();
    request.generation_id = member_.identity().epoch;
    const Member::Attempt attempt = member_.BeginAttempt();
    auto response = co_await member_.Call<kafka::HeartbeatResponse>(std::move(request), 4);
    if (response.ok() && Succeeded("Heartbeat", response->message.error_code) && !must_join_)
      member_.OnCleanHeartbeat(attempt);
  }

  // Returns true if `code` is no error, and handles the error otherwise.
  bool Succeeded(std::string_view request, int16_t code) {
    const ErrorCode error = kafka::ErrorFromCode(code);
    if (error == ErrorCode::kNone) return true;
    if (member_.HandleCoordinatorError(error)) return false;
    must_join_ = true;
    if (error == ErrorCode::kRebalanceInProgress) return false;
    // A delayed JoinGroup of a static member replaces the member, and a downgrade changes the generation.
    const bool expected = error == ErrorCode::kFencedInstanceId || error == ErrorCode::kIllegalGeneration ||
                          (error == ErrorCode::kUnknownMemberId && !member_.has_lease());
    if (!expected) member_.Violation(request, error);
    ++workload_.history.events["expulsions"];
    if (error != ErrorCode::kIllegalGeneration) member_.identity().member_id.clear();
    member_.identity().epoch = -1;
    member_.LoseAll();
    return false;
  }

  Member& member_;
  GroupWorkload& workload_;
  const bool cooperative_;
  const int16_t subscription_version_;
  bool must_join_ = true;
  MonotonicTime heartbeat_due_at_;
  // If the member is the leader, these are the sizes of the topics that it has dealt.
  std::optional<std::map<std::string, int32_t>> dealt_;
};

}  // namespace

std::unique_ptr<Membership> MakeClassicMembership(Member& member, bool cooperative) {
  return std::make_unique<ClassicMembership>(member, cooperative);
}

}  // namespace dohle::sim::groups
