#include "operator/reconcile/controllers/topic/growth_fallback.h"

#include <utility>

#include "lib/env/sleep.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/lag/group_type.h"
#include "lib/kafka/messages/alter_share_group_offsets_request.h"
#include "lib/kafka/messages/alter_share_group_offsets_response.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"

namespace dohle::reconcile {
namespace {

using kafka::lag::GroupType;

// A group coordinator refuses offsets for the new partitions until its metadata includes them, so the commits
// are retried. This limit applies to all groups together.
constexpr int kMaxStartOffsetRetries = 25;
constexpr absl::Duration kStartOffsetBackoff = absl::Milliseconds(200);
// These versions of OffsetCommit identify topics by name and not by id.
constexpr kafka::VersionRange kStartOffsetCommitVersions{7, 9};

}  // namespace

env::Task<void> GrowthFallback::FindConsumers(CoordinatorShards shards) {
  const kafka::client::GroupListings listings = co_await kafka_.admin.ListGroups();
  lookup_.Update(listings.status);
  std::vector<std::string> group_ids, share_ids;
  std::vector<kafka::client::GroupListing> active;
  for (const kafka::client::GroupListing& group : listings.groups) {
    const int32_t shard = kafka::PartitionForGroup(group.id, shards.count).value();
    if (!shards.selected.contains(shard) || kafka::IsGrowthGroup(group.id)) continue;
    const GroupType type = kafka::lag::GroupTypeFromName(group.type);
    (type == GroupType::kShare ? share_ids : group_ids).push_back(group.id);
    if (group.state != "Empty" && (type != GroupType::kClassic || group.protocol_type == "consumer"))
      active.push_back(group);
  }
  share_groups_.insert(share_ids.begin(), share_ids.end());
  RecordSubscriptions(co_await kafka_.admin.DescribeListedGroups(std::move(active)));
  const auto record_offsets = [this](const std::vector<std::string>& ids, const auto& offsets) {
    for (size_t i = 0; i < ids.size(); ++i) {
      if (offsets[i].ok()) {
        for (const auto& offset : *offsets[i]) groups_by_topic_[offset.topic].insert(ids[i]);
      } else if (!absl::IsNotFound(offsets[i].status())) {
        lookup_.Update(offsets[i].status());
      }
    }
  };
  record_offsets(group_ids, co_await kafka_.admin.FetchOffsets(group_ids));
  record_offsets(share_ids, co_await kafka_.admin.FetchShareOffsets(share_ids));
}

void GrowthFallback::RecordSubscriptions(
    const std::vector<StatusOr<kafka::client::GroupDescription>>& groups) {
  for (const auto& group : groups) {
    if (group.ok()) {
      for (const std::string& topic : group->topics) groups_by_topic_[topic].insert(group->id);
    } else if (!absl::IsNotFound(group.status())) {
      lookup_.Update(group.status());
    }
  }
}

env::Task<GroupsAtRisk> GrowthFallback::CommitStartOffsets(PartitionGrowth growth) {
  GroupsAtRisk risk{.lookup = lookup_};
  const std::set<std::string> groups = groups_by_topic_[growth.topic];
  for (const std::string& group_id : groups) {
    Status committed = co_await CommitForGroup(group_id, growth);
    while ((absl::IsNotFound(committed) || absl::IsUnavailable(committed)) &&
           ++retries_ <= kMaxStartOffsetRetries) {
      kafka_.client.ForgetCoordinator(group_id);
      co_await env::Sleep(kStartOffsetBackoff);
      committed = co_await CommitForGroup(group_id, growth);
    }
    if (!committed.ok()) risk.groups.insert(group_id);
  }
  co_return risk;
}

env::Task<Status> GrowthFallback::CommitForGroup(std::string group_id, PartitionGrowth growth) {
  if (share_groups_.contains(group_id)) co_return co_await AlterShareOffsets(group_id, growth);
  // The protocol has no conditional commit, so the offsets are read immediately before every attempt.
  const std::vector<std::string> one_group = {group_id};
  const auto offsets = co_await kafka_.admin.FetchOffsets(one_group);
  if (!offsets[0].ok()) co_return offsets[0].status();
  kafka::OffsetCommitRequest request;
  request.group_id = group_id;
  auto& topic = request.topics.emplace_back();
  topic.name = growth.topic;
  for (const int32_t partition : PartitionsWithoutOffset(growth, *offsets[0])) {
    topic.partitions.push_back({partition, 0});
  }
  if (topic.partitions.empty()) co_return OkStatus();
  kafka::client::Route route = kafka::client::Route::Coordinator(group_id);
  const auto response = co_await kafka_.client.Call<kafka::OffsetCommitResponse>(
      std::move(route), std::move(request), kStartOffsetCommitVersions);
  if (!response.ok()) co_return response.status();
  Status status;
  for (const auto& result : response->message.topics) {
    for (const auto& partition : result.partitions) {
      status.Update(kafka::client::StatusFromKafka(partition.error_code));
    }
  }
  co_return status;
}

env::Task<Status> GrowthFallback::AlterShareOffsets(std::string group_id, PartitionGrowth growth) {
  const std::vector<std::string> one_group = {group_id};
  const auto offsets = co_await kafka_.admin.FetchShareOffsets(one_group);
  if (!offsets[0].ok()) co_return offsets[0].status();
  std::vector<kafka::client::CommittedOffset> positions;
  for (const kafka::client::ShareOffset& offset : *offsets[0]) {
    if (offset.topic == growth.topic && !offset.status.ok()) co_return offset.status;
    if (offset.start_offset) positions.push_back({offset.topic, offset.partition, *offset.start_offset});
  }
  kafka::AlterShareGroupOffsetsRequest request;
  request.group_id = group_id;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = growth.topic;
  for (const int32_t partition : PartitionsWithoutOffset(growth, positions))
    topic.partitions.push_back({partition, 0});
  if (topic.partitions.empty()) co_return OkStatus();
  kafka::client::Route route = kafka::client::Route::Coordinator(group_id);
  const auto response = co_await kafka_.client.Call<kafka::AlterShareGroupOffsetsResponse>(
      std::move(route), std::move(request));
  if (!response.ok()) co_return response.status();
  Status status = kafka::client::StatusFromKafka(response->message.error_code);
  for (const auto& result : response->message.responses) {
    for (const auto& partition : result.partitions)
      status.Update(kafka::client::StatusFromKafka(partition.error_code));
  }
  co_return status;
}

}  // namespace dohle::reconcile
