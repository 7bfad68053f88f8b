#include "broker/coordinator/growth_announcements.h"

#include <algorithm>
#include <set>
#include <utility>

#include "lib/kafka/growth_announcement.h"

namespace dohle::coordinator {
namespace {

using TopicNames = std::set<std::string, std::less<>>;

// The announced partition count is stored as the reserved group's offset for this partition of the topic.
constexpr int32_t kAnnouncementPartition = 0;
// The controller adds at most this many partitions in one request.
constexpr int64_t kMaxAnnouncedPartitions = 10'000;
// A write must fit into one batch, so the offsets of a large growth are spread over several writes.
constexpr size_t kMaxStartOffsetsPerWrite = 100;

// Unlike Group::subscribed_topics(), this includes members that are still waiting for their first generation.
TopicNames SubscriptionsOfMembers(const Group& group) {
  TopicNames topics;
  if (!group.UsesConsumerProtocol()) return topics;
  for (const Member& member : group.members()) {
    for (const MemberProtocol& protocol : member.protocols) AddSubscribedTopics(protocol.metadata, &topics);
  }
  return topics;
}

bool BelongsToTopic(const CommittedOffset* offset, const Uuid& topic_id) {
  return offset != nullptr && (offset->topic_id.is_zero() || offset->topic_id == topic_id);
}

}  // namespace

void GrowthAnnouncements::OnLoaded() {
  for (const auto& [group_id, offsets] : core_.offsets.groups()) {
    if (kafka::IsGrowthGroup(group_id)) reserved_groups_.insert(group_id);
  }
}

void GrowthAnnouncements::Announce(const Call& call, const kafka::OffsetCommitRequest& request) {
  kafka::OffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& result = response.topics.emplace_back();
    result.name = Own(topic.name);
    result.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      const kafka::ErrorCode error =
          Store(request.group_id, topic.name, topic.topic_id, partition.committed_offset);
      result.partitions.push_back({partition.partition_index, Code(error)});
    }
  }
  AddStartOffsetsToAllGroups();
  core_.AnswerWhenWritten(call.id, std::move(response));
}

kafka::ErrorCode GrowthAnnouncements::Store(std::string_view reserved_group, std::string_view topic,
                                            const Uuid& topic_id, int64_t partition_count) {
  const std::optional<TopicLookup::Topic> found = topics_ == nullptr ? std::nullopt : topics_->Find(topic);
  if (!found || found->id != topic_id) return kafka::ErrorCode::kUnknownTopicId;
  if (partition_count <= found->partition_count) return kafka::ErrorCode::kNone;
  if (partition_count - found->partition_count > kMaxAnnouncedPartitions) {
    return kafka::ErrorCode::kInvalidPartitions;
  }
  // The CreatePartitions request of an earlier and larger announcement may still be on its way.
  if (const auto earlier = FindFuturePartitions(topic)) {
    partition_count = std::max<int64_t>(partition_count, earlier->end);
  }
  if (core_.FindGroup(reserved_group) == nullptr) core_.CreateGroup(reserved_group);
  reserved_groups_.emplace(reserved_group);
  // The record is written even if it is unchanged. The write fails on a broker that has lost the shard
  // without noticing, and such a broker must not confirm the announcement.
  std::vector<Record> records;
  Put(reserved_group, topic, kAnnouncementPartition, topic_id, partition_count, records);
  core_.AppendRecords(std::move(records));
  return kafka::ErrorCode::kNone;
}

void GrowthAnnouncements::OnJoin(const kafka::JoinGroupRequest& request) {
  if (reserved_groups_.empty() || request.protocol_type.view() != "consumer") return;
  TopicNames topics;
  for (const auto& protocol : request.protocols) AddSubscribedTopics(protocol.metadata.view(), &topics);
  for (const std::string& topic : topics) AddStartOffsets(request.group_id, topic);
}

void GrowthAnnouncements::OnSync(const kafka::SyncGroupRequest& request) {
  if (reserved_groups_.empty()) return;
  // JoinGroup does not wait for its offsets, and their write may have failed.
  const Group* group = core_.FindClassicGroup(request.group_id);
  if (group == nullptr || !group->IsLeader(request.member_id)) return;
  for (const std::string& topic : SubscriptionsOfMembers(*group)) AddStartOffsets(group->id(), topic);
}

void GrowthAnnouncements::OnCommit(const kafka::OffsetCommitRequest& request) {
  if (reserved_groups_.empty()) return;
  for (const auto& topic : request.topics) AddStartOffsets(request.group_id, topic.name);
}

void GrowthAnnouncements::RemoveCompleted() {
  std::vector<OffsetKey> completed;
  for (auto group = reserved_groups_.begin(); group != reserved_groups_.end();) {
    const OffsetStore::Topics* announced = core_.offsets.Find(*group);
    if (announced == nullptr) {
      reserved_groups_.erase(group++);
      continue;
    }
    for (const auto& [topic, partitions] : *announced) {
      const bool stored = core_.offsets.Latest(*group, topic, kAnnouncementPartition) != nullptr;
      if (stored && !FindFuturePartitions(topic))
        completed.push_back({*group, topic, kAnnouncementPartition});
    }
    ++group;
  }
  std::sort(completed.begin(), completed.end());
  for (const OffsetKey& key : completed) {
    core_.EraseOffset(key.group, key.topic, key.partition);
    core_.AppendRecords({OffsetTombstone(key.group, key.topic, key.partition)});
  }
}

std::optional<GrowthAnnouncements::FuturePartitions> GrowthAnnouncements::FindFuturePartitions(
    std::string_view topic) const {
  std::optional<FuturePartitions> future;
  for (const std::string& group : reserved_groups_) {
    const CommittedOffset* announced = core_.offsets.Latest(group, topic, kAnnouncementPartition);
    if (announced == nullptr || topics_ == nullptr) continue;
    const std::optional<TopicLookup::Topic> found = topics_->Find(topic);
    if (!found || found->id != announced->topic_id) continue;
    const int64_t end = std::min(announced->offset, found->partition_count + kMaxAnnouncedPartitions);
    if (end <= (future ? future->end : found->partition_count)) continue;
    future = {found->id, found->partition_count, static_cast<int32_t>(end)};
  }
  return future;
}

bool GrowthAnnouncements::HasOffset(std::string_view group_id, std::string_view topic, const Uuid& topic_id,
                                    int32_t partition) const {
  return BelongsToTopic(core_.offsets.Latest(group_id, topic, partition), topic_id);
}

void GrowthAnnouncements::AddStartOffsetsToAllGroups() {
  for (const std::string& group_id : core_.GroupIds()) {
    const Group* group = core_.FindGroup(group_id);
    if (group == nullptr) continue;
    TopicNames consumed = SubscriptionsOfMembers(*group);
    if (const OffsetStore::Topics* offsets = core_.offsets.Find(group_id)) {
      for (const auto& [topic, partitions] : *offsets) {
        const std::optional<FuturePartitions> future = FindFuturePartitions(topic);
        const auto is_of_topic = [&future](const auto& entry) {
          return BelongsToTopic(entry.second.Latest(), future->topic_id);
        };
        if (future && std::any_of(partitions.begin(), partitions.end(), is_of_topic)) consumed.insert(topic);
      }
    }
    for (const std::string& topic : consumed) AddStartOffsets(group_id, topic);
  }
}

void GrowthAnnouncements::AddStartOffsets(std::string_view group_id, std::string_view topic) {
  const std::optional<FuturePartitions> future = FindFuturePartitions(topic);
  if (!future || kafka::IsGrowthGroup(group_id) || core_.FindGroup(group_id) == nullptr) return;
  std::vector<Record> records;
  for (int32_t partition = future->first; partition < future->end; ++partition) {
    if (HasOffset(group_id, topic, future->topic_id, partition)) continue;
    Put(group_id, topic, partition, future->topic_id, 0, records);
    if (records.size() == kMaxStartOffsetsPerWrite) core_.AppendRecords(std::exchange(records, {}));
  }
  if (!records.empty()) core_.AppendRecords(std::move(records));
}

void GrowthAnnouncements::Put(std::string_view group_id, std::string_view topic, int32_t partition,
                              const Uuid& topic_id, int64_t value, std::vector<Record>& records) {
  CommittedOffset offset;
  offset.offset = value;
  offset.commit_timestamp_ms = core_.now.wall_ms;
  offset.topic_id = topic_id;
  records.push_back(OffsetRecord(group_id, topic, partition, offset));
  core_.PutOffset(group_id, topic, partition, std::move(offset), records.size() - 1);
}

}  // namespace dohle::coordinator
