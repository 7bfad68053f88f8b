#include "operator/reconcile/controllers/topic/partition_growth.h"

#include <string>
#include <utility>

#include "lib/env/sleep.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "operator/reconcile/controllers/topic/growth_fallback.h"

namespace dohle::reconcile {
namespace {

using kafka::client::Route;

// Version 10 names topics by id, so an announcement cannot apply to a deleted topic of the same name.
constexpr kafka::VersionRange kAnnouncementVersions{7, 10};
// A coordinator that is moving or loading normally responds within these retries. Longer waits are left to
// the reconciler, so that they do not delay the other topics of the cluster.
constexpr int kMaxAnnouncementRetries = 10;
constexpr absl::Duration kAnnouncementBackoff = absl::Milliseconds(200);

// Announces a list of growths to all shards of the group coordinator. An object is used once.
class GrowthAnnouncer {
 public:
  // `kafka` and `growths` must outlive the announcer.
  GrowthAnnouncer(KafkaClient& kafka, const std::vector<PartitionGrowth>& growths)
      : kafka_(kafka), growths_(growths), refusals_(growths.size()) {}

  // Returns the shards that do not support announcements, or an error if a shard did not respond.
  env::Task<StatusOr<CoordinatorShards>> Run();
  // Returns the error with which a coordinator refused the growth at `index`, or OK.
  const Status& refusal(size_t index) const { return refusals_[index]; }

 private:
  env::Task<StatusOr<int32_t>> CountShards();
  // Returns false if the broker does not support announcements.
  env::Task<StatusOr<bool>> Send(Route route, std::string group_id);
  StatusOr<bool> Interpret(const kafka::OffsetCommitResponse& response);
  // Waits before the next attempt. Returns false when no retries are left.
  env::Task<bool> BackOff();

  KafkaClient& kafka_;
  const std::vector<PartitionGrowth>& growths_;
  std::vector<Status> refusals_;
  int retries_ = 0;
};

// Returns true if `status` shows that announcements cannot be used. A broker that does not support them
// rejects the request, or the operator may lack the permission to commit offsets.
bool MeansNoAnnouncementSupport(const Status& status) {
  return kafka::client::KafkaError(status) == kafka::ErrorCode::kUnknownTopicOrPartition ||
         absl::IsPermissionDenied(status) || absl::IsUnimplemented(status);
}

env::Task<StatusOr<CoordinatorShards>> GrowthAnnouncer::Run() {
  const StatusOr<int32_t> count = co_await CountShards();
  if (!count.ok()) co_return count.status();
  CoordinatorShards unsupported;
  unsupported.count = *count;
  if (*count == 0) co_return unsupported;
  const std::vector<std::string> group_ids =
      kafka::GroupIdsForAllPartitions(kafka::kGrowthGroupPrefix, *count);
  // One request finds all coordinators. The client caches them for the requests below.
  co_await kafka_.client.FindCoordinators(group_ids);
  for (int32_t shard = 0; shard < *count;) {
    const std::string& group_id = group_ids[static_cast<size_t>(shard)];
    Route route = Route::Coordinator(group_id);
    const StatusOr<bool> supported = co_await Send(std::move(route), group_id);
    if (supported.ok()) {
      if (!*supported) unsupported.selected.insert(shard);
      ++shard;
      continue;
    }
    kafka_.client.ForgetCoordinator(group_id);
    const bool refused = kafka::client::KafkaError(supported.status()).has_value();
    if (refused || absl::IsUnavailable(supported.status())) {
      if (co_await BackOff()) continue;
    }
    co_return UnavailableError(
        "the group coordinator for partition {} of __consumer_offsets is not available ({})", shard,
        Message(supported.status()));
  }
  co_return unsupported;
}

// Returns 0 if __consumer_offsets does not exist, which means that the cluster has no groups.
env::Task<StatusOr<int32_t>> GrowthAnnouncer::CountShards() {
  const std::vector<std::string> offsets_topic = {"__consumer_offsets"};
  const std::vector<std::string> any_group = kafka::GroupIdsForAllPartitions(kafka::kGrowthGroupPrefix, 1);
  for (;;) {
    const auto described = co_await kafka_.admin.DescribeTopics(offsets_topic);
    if (described[0].ok()) co_return static_cast<int32_t>(described[0]->partitions.size());
    // If the operator may not see the topic, it treats all groups as one shard.
    if (absl::IsPermissionDenied(described[0].status())) co_return 1;
    if (!absl::IsNotFound(described[0].status())) co_return described[0].status();
    Route any_broker = Route::Any();
    const StatusOr<bool> supported = co_await Send(std::move(any_broker), any_group[0]);
    if (supported.ok() && !*supported) co_return 0;
    // __consumer_offsets does not exist yet, but the first group could appear while the partitions are added.
    // The announcement therefore still needs a coordinator. A FindCoordinator request makes the brokers
    // create the topic. If they cannot create it, no group can exist either.
    co_await kafka_.client.FindCoordinators(any_group);
    if (!co_await BackOff()) co_return 0;
  }
}

env::Task<StatusOr<bool>> GrowthAnnouncer::Send(Route route, std::string group_id) {
  kafka::OffsetCommitRequest request;
  request.group_id = kafka::Text(std::move(group_id));
  for (const PartitionGrowth& growth : growths_) {
    auto& topic = request.topics.emplace_back();
    topic.name = growth.topic;
    topic.topic_id = growth.topic_id;
    topic.partitions.push_back({kafka::kGrowthPartitionIndex, growth.wanted});
  }
  const auto response = co_await kafka_.client.Call<kafka::OffsetCommitResponse>(
      std::move(route), std::move(request), kAnnouncementVersions);
  if (response.ok()) co_return Interpret(response->message);
  if (MeansNoAnnouncementSupport(response.status())) co_return false;
  co_return response.status();
}

StatusOr<bool> GrowthAnnouncer::Interpret(const kafka::OffsetCommitResponse& response) {
  if (response.topics.size() != growths_.size()) {
    return UnavailableError("the response does not cover all topics");
  }
  bool supported = true;
  for (const auto& topic : response.topics) {
    if (topic.partitions.empty()) return UnavailableError("the response is incomplete");
    const Status status = kafka::client::StatusFromKafka(topic.partitions[0].error_code);
    if (status.ok()) continue;
    if (MeansNoAnnouncementSupport(status)) {
      supported = false;
    } else if (absl::IsNotFound(status) || absl::IsInvalidArgument(status)) {
      // The error concerns this topic only, and the other topics can still grow.
      for (size_t i = 0; i < growths_.size(); ++i) {
        if (growths_[i].topic_id == topic.topic_id || growths_[i].topic == topic.name.view()) {
          refusals_[i] = status;
        }
      }
    } else {
      return status;
    }
  }
  return supported;
}

env::Task<bool> GrowthAnnouncer::BackOff() {
  if (++retries_ > kMaxAnnouncementRetries) co_return false;
  co_await env::Sleep(kAnnouncementBackoff);
  co_return true;
}

Status ExplainDelayedGrowth(const PartitionGrowth& growth, const Status& cause) {
  return UnavailableError(
      "Cannot add partitions to topic {} yet, because its consumer groups could skip records: "
      "{}. The operator keeps retrying.",
      growth.topic, Message(cause));
}

// Adds the partitions of all growths whose outcome is still OK, and stores the results there.
env::Task<void> AddAnnouncedPartitions(KafkaClient* kafka, const std::vector<PartitionGrowth>* growths,
                                       std::vector<GrowthOutcome>* outcomes) {
  std::vector<kafka::client::TopicGrowth> requests;
  std::vector<size_t> indexes;
  for (size_t i = 0; i < growths->size(); ++i) {
    const PartitionGrowth& growth = (*growths)[i];
    if (!(*outcomes)[i].status.ok() || growth.wanted == growth.existing) continue;
    requests.push_back({growth.topic, growth.wanted, growth.wanted - growth.existing});
    indexes.push_back(i);
  }
  const std::vector<Status> results = co_await kafka->admin.CreatePartitions(std::move(requests));
  for (size_t i = 0; i < indexes.size(); ++i) (*outcomes)[indexes[i]].status = results[i];
}

}  // namespace

env::Task<std::vector<GrowthOutcome>> GrowTopics(KafkaClient* kafka, std::vector<PartitionGrowth> growths,
                                                 std::function<bool()> is_leader) {
  std::vector<GrowthOutcome> outcomes(growths.size());
  GrowthAnnouncer announcer(*kafka, growths);
  const StatusOr<CoordinatorShards> unsupported = co_await announcer.Run();
  if (!unsupported.ok()) {
    for (size_t i = 0; i < growths.size(); ++i) {
      outcomes[i].status = ExplainDelayedGrowth(growths[i], unsupported.status());
    }
    co_return outcomes;
  }
  // List the groups before adding the partitions. A group that is created later gets no offsets, and follows
  // its own auto.offset.reset.
  GrowthFallback fallback(*kafka);
  if (!unsupported->selected.empty()) co_await fallback.FindConsumers(*unsupported);
  const Status acting =
      is_leader() ? OkStatus() : absl::CancelledError("this operator is no longer the leader");
  for (size_t i = 0; i < growths.size(); ++i) {
    const Status& refusal = announcer.refusal(i);
    // An unknown topic means that the coordinator has not received the topic's creation yet.
    outcomes[i].status = absl::IsNotFound(refusal) ? ExplainDelayedGrowth(growths[i], refusal) : refusal;
    outcomes[i].status.Update(acting);
  }
  co_await AddAnnouncedPartitions(kafka, &growths, &outcomes);
  for (size_t i = 0; i < growths.size(); ++i) {
    if (!outcomes[i].status.ok()) continue;
    const GroupsAtRisk risk = co_await fallback.CommitStartOffsets(growths[i]);
    outcomes[i].warning = DescribeRisk(growths[i], risk);
  }
  co_return outcomes;
}

}  // namespace dohle::reconcile
