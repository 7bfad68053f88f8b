#include <map>
#include <set>
#include <vector>

#include "lib/kafka/messages/consumer_group_heartbeat_request.h"
#include "lib/kafka/messages/consumer_group_heartbeat_response.h"
#include "tests/sim/groups/membership.h"

namespace dohle::sim::groups {
namespace {

using kafka::ErrorCode;

constexpr absl::Duration kAssignmentRepeatedAfter = absl::Seconds(2);

class ConsumerMembership final : public Membership {
 public:
  explicit ConsumerMembership(Member& member)
      : member_(member),
        workload_(member.workload()),
        wants_range_(workload_.range_assignor && workload_.random.Chance(0.5)),
        // Apache Kafka can fence a client that repeats a heartbeat unchanged (KAFKA-19222), but Dohle must not.
        repeats_unchanged_(workload_.random.Chance(0.3)) {
    member.identity().member_id = member.name();
  }

  env::Task<void> Step() override {
    ApplyAssignment();
    const bool acknowledge = unacknowledged_ && !member_.revoking() && !failed_;
    if (!acknowledge && member_.now() < due_at_) co_return;
    if (!workload_.equal_subscriptions && workload_.Misbehave(0.03)) {
      member_.identity().subscription = DrawSubscription(workload_);
      send_all_fields_ = true;
    }
    const bool reports_owned = send_all_fields_ || (unacknowledged_ && !member_.revoking());
    const bool was_revoking = member_.revoking();
    const Member::Attempt attempt = member_.BeginAttempt();
    kafka::ConsumerGroupHeartbeatRequest request = Heartbeat(reports_owned);
    auto response = co_await member_.Call<kafka::ConsumerGroupHeartbeatResponse>(std::move(request), 1);
    failed_ = !response.ok() || response->message.error_code != 0;
    if (failed_) {
      due_at_ = member_.now() + workload_.BetweenMs(100, 500);
      // Every client sends all fields to a coordinator that it has looked up again.
      const bool same_coordinator = member_.BeginAttempt().lookups == attempt.lookups;
      if (response.ok() || !repeats_unchanged_ || !same_coordinator) send_all_fields_ = true;
      // A lost response may have started the rebalance timer. Without a full heartbeat, the member learns of
      // that only when the coordinator repeats the assignment.
      if (!send_all_fields_) in_doubt_until_ = member_.now() + kAssignmentRepeatedAfter;
      if (response.ok()) OnError(kafka::ErrorFromCode(response->message.error_code));
      co_return;
    }
    send_all_fields_ = false;
    if (reports_owned && !was_revoking) unacknowledged_ = false;
    OnSuccess(response->message);
    if (!unacknowledged_ && attempt.sent_at >= in_doubt_until_) member_.OnCleanHeartbeat(attempt);
  }

  env::Task<void> Leave() override {
    kafka::ConsumerGroupHeartbeatRequest request = Identify();
    request.member_epoch = member_.identity().instance_id && workload_.random.Chance(0.8) ? -2 : -1;
    (void)co_await member_.Call<kafka::ConsumerGroupHeartbeatResponse>(std::move(request), 1);
  }

 private:
  kafka::ConsumerGroupHeartbeatRequest Identify() {
    const Member::Identity& identity = member_.identity();
    kafka::ConsumerGroupHeartbeatRequest request;
    request.group_id = kafka::Text::Copy(workload_.group);
    request.member_id = kafka::Text::Copy(identity.member_id);
    request.member_epoch = identity.epoch;
    if (identity.instance_id) request.instance_id = kafka::Text::Copy(*identity.instance_id);
    return request;
  }

  kafka::ConsumerGroupHeartbeatRequest Heartbeat(bool reports_owned) {
    kafka::ConsumerGroupHeartbeatRequest request = Identify();
    if (reports_owned) {
      auto& topics = request.topic_partitions.emplace();
      for (const auto& [partition, position] : member_.owned()) {
        const Uuid& id = workload_.topics.ids.at(partition.topic);
        if (topics.empty() || topics.back().topic_id != id) topics.emplace_back().topic_id = id;
        topics.back().partitions.push_back(partition.partition.value());
      }
    }
    if (!send_all_fields_) return request;
    const Subscription& subscription = member_.identity().subscription;
    request.rebalance_timeout_ms = workload_.rebalance_timeout_ms;
    request.subscribed_topic_regex = kafka::Text::Copy(subscription.regex);
    request.subscribed_topic_names.emplace();
    for (const std::string& topic : subscription.topics) {
      if (subscription.regex.empty()) request.subscribed_topic_names->push_back(kafka::Text::Copy(topic));
    }
    if (wants_range_) request.server_assignor = kafka::Text::Copy("range");
    return request;
  }

  void OnSuccess(const kafka::ConsumerGroupHeartbeatResponse& response) {
    const bool joined = std::exchange(member_.identity().epoch, response.member_epoch) == 0;
    if (joined) member_.OnJoined(/*consumer_group=*/true);
    due_at_ = member_.now() + absl::Milliseconds(response.heartbeat_interval_ms);
    if (!response.assignment) return;
    std::set<std::pair<Uuid, int32_t>> assignment;
    for (const auto& topic : response.assignment->topic_partitions) {
      for (const int32_t partition : topic.partitions) assignment.emplace(topic.topic_id, partition);
    }
    if (assignment == assignment_) return;
    assignment_ = std::move(assignment);
    unacknowledged_ = true;
    resolved_topics_ = 0;
    ApplyAssignment();
  }

  // Passes on the partitions of the topics whose names are known. The others follow later.
  void ApplyAssignment() {
    if (std::exchange(resolved_topics_, workload_.topics.ids.size()) == workload_.topics.ids.size()) return;
    std::set<TopicPartition> assigned;
    for (const auto& [name, id] : workload_.topics.ids) {
      for (const auto& [topic, partition] : assignment_) {
        if (topic == id) assigned.insert({name, PartitionIndex(partition)});
      }
    }
    const size_t owned = member_.owned().size();
    member_.Assign(std::move(assigned));
    if (member_.owned().size() > owned) unacknowledged_ = true;
  }

  void OnError(ErrorCode error) {
    if (member_.HandleCoordinatorError(error)) return;
    const bool joining = member_.identity().epoch == 0;
    // The instance id is free again when the session of the killed predecessor ends.
    if (joining && error == ErrorCode::kUnreleasedInstanceId) return;
    const bool removed = error == ErrorCode::kUnknownMemberId || error == ErrorCode::kFencedMemberEpoch ||
                         error == ErrorCode::kFencedInstanceId;
    if (!removed || joining || member_.has_lease()) member_.Violation("ConsumerGroupHeartbeat", error);
    ++workload_.history.events["expulsions"];
    member_.identity().epoch = 0;
    assignment_.clear();
    unacknowledged_ = false;
    member_.LoseAll();
  }

  Member& member_;
  GroupWorkload& workload_;
  const bool wants_range_;
  const bool repeats_unchanged_;
  std::set<std::pair<Uuid, int32_t>> assignment_;
  size_t resolved_topics_ = 0;   // The number of known topics when `assignment_` was last applied.
  bool unacknowledged_ = false;  // The member has not reported its new partitions yet.
  bool send_all_fields_ = true;
  bool failed_ = false;
  MonotonicTime due_at_;
  MonotonicTime in_doubt_until_;
};

}  // namespace

std::unique_ptr<Membership> MakeConsumerMembership(Member& member) {
  return std::make_unique<ConsumerMembership>(member);
}

}  // namespace dohle::sim::groups
