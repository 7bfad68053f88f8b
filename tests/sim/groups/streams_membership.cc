#include <set>
#include <utility>

#include "lib/kafka/messages/streams_group_heartbeat_request.h"
#include "lib/kafka/messages/streams_group_heartbeat_response.h"
#include "tests/sim/groups/membership.h"

namespace dohle::sim::groups {
namespace {

using kafka::ErrorCode;

// The status INCORRECTLY_PARTITIONED_TOPICS, which stops an application.
constexpr int8_t kIncorrectlyPartitioned = 2;

class StreamsMembership final : public Membership {
 public:
  explicit StreamsMembership(Member& member)
      : member_(member), topic_(*member.identity().subscription.topics.begin()) {
    member.identity().member_id = member.name();
  }

  env::Task<void> Step() override {
    if (member_.now() < due_at_) co_return;
    kafka::StreamsGroupHeartbeatRequest request = Heartbeat(member_.identity().epoch);
    const auto response = co_await member_.Call<kafka::StreamsGroupHeartbeatResponse>(std::move(request), 0);
    due_at_ = member_.now() + absl::Milliseconds(500);
    if (!response.ok()) co_return;
    const kafka::StreamsGroupHeartbeatResponse& reply = response->message;
    if (reply.error_code != 0) co_return OnError(kafka::ErrorFromCode(reply.error_code));
    member_.identity().epoch = reply.member_epoch;
    for (size_t i = 0; reply.status && i < reply.status->size(); ++i) {
      if ((*reply.status)[i].status_code == kIncorrectlyPartitioned)
        member_.Violation("The topology", ErrorCode::kStreamsInvalidTopology);
    }
    if (reply.active_tasks) {
      std::set<TopicPartition> assigned;
      for (const auto& tasks : *reply.active_tasks) {
        for (const int32_t index : tasks.partitions) assigned.insert({topic_, PartitionIndex(index)});
      }
      member_.Assign(std::move(assigned));
    } else if (!member_.revoking()) {
      due_at_ = member_.now() + absl::Milliseconds(reply.heartbeat_interval_ms);
    }
  }

  env::Task<void> Leave() override {
    kafka::StreamsGroupHeartbeatRequest request = Heartbeat(-1);
    (void)co_await member_.Call<kafka::StreamsGroupHeartbeatResponse>(std::move(request), 0);
  }

 private:
  kafka::StreamsGroupHeartbeatRequest Heartbeat(int32_t epoch) {
    const GroupWorkload& workload = member_.workload();
    kafka::StreamsGroupHeartbeatRequest request;
    request.group_id = kafka::Text::Copy(workload.group);
    request.member_id = kafka::Text::Copy(member_.name());
    request.member_epoch = epoch;
    request.active_tasks.emplace();
    request.standby_tasks.emplace();
    request.warmup_tasks.emplace();
    for (const auto& [partition, position] : member_.owned()) {
      if (request.active_tasks->empty()) request.active_tasks->emplace_back().subtopology_id = "0";
      request.active_tasks->back().partitions.push_back(partition.partition.value());
    }
    if (epoch != 0) return request;
    request.rebalance_timeout_ms = workload.rebalance_timeout_ms;
    request.process_id = kafka::Text::Copy(member_.name());
    request.client_tags.emplace();
    auto& subtopology = request.topology.emplace().subtopologies.emplace_back();
    subtopology.subtopology_id = "0";
    subtopology.source_topics.push_back(kafka::Text::Copy(topic_));
    auto& changelog = subtopology.state_changelog_topics.emplace_back();
    changelog.name = kafka::Text::Copy(workload.group + "-store-changelog");
    auto& policy = changelog.topic_configs.emplace_back();
    policy.key = "cleanup.policy";
    policy.value = "compact";
    return request;
  }

  void OnError(ErrorCode error) {
    if (member_.HandleCoordinatorError(error)) return;
    member_.Violation("StreamsGroupHeartbeat", error);
    member_.identity().epoch = 0;
    member_.LoseAll();
  }

  Member& member_;
  const std::string topic_;
  MonotonicTime due_at_;
};

}  // namespace

std::unique_ptr<Membership> MakeStreamsMembership(Member& member) {
  return std::make_unique<StreamsMembership>(member);
}

}  // namespace dohle::sim::groups
