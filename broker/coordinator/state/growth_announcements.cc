#include "broker/coordinator/state/growth_announcements.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <utility>

#include "broker/coordinator/state/child_admission.h"
#include "broker/coordinator/state/group_limits.h"
#include "lib/base/rule.h"
#include "lib/kafka/growth_announcement.h"

namespace dohle::coordinator {
namespace {

// The announced partition count is stored as the reserved group's offset for this partition of the topic.
constexpr int32_t kAnnouncementPartition = 0;
// The controller adds at most this many partitions in one request.
constexpr int64_t kMaxAnnouncedPartitions = 10'000;
// Commits and joins of all groups look up the reserved group, so its id must be short.
constexpr size_t kMaxReservedGroupIdBytes = 64;
// A request adds no further start offsets after it has written this much.
constexpr size_t kMaxStartOffsetBytesPerRequest = size_t{4} << 20;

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
  // Every lookup visits all reserved groups, so clients must not be able to create more of them.
  const std::string reserved_group =
      reserved_groups_.empty() ? std::string(request.group_id.view()) : *reserved_groups_.begin();
  // If the request names a topic more than once, the largest partition count applies.
  std::map<std::string_view, int64_t> counts;
  for (const auto& topic : request.topics) {
    int64_t& count = counts[topic.name.view()];
    for (const auto& partition : topic.partitions) count = std::max(count, partition.committed_offset);
  }
  std::map<std::string_view, ErrorCode> errors;
  TopicNames growing;
  for (const auto& topic : request.topics) {
    const std::string_view name = topic.name.view();
    if (errors.contains(name)) continue;
    const ErrorCode error = Store(call, reserved_group, name, topic.topic_id, counts[name]);
    errors.emplace(name, error);
    if (error == ErrorCode::kNone && FindFuturePartitions(name)) growing.insert(name);
  }
  if (!AddStartOffsetsToAllGroups(call, growing)) {
    for (const std::string_view name : growing) errors[name] = ErrorCode::kCoordinatorNotAvailable;
  }
  kafka::OffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& result = response.topics.emplace_back();
    result.name = Own(topic.name);
    result.topic_id = topic.topic_id;
    const int16_t error_code = Code(errors[topic.name.view()]);
    for (const auto& partition : topic.partitions)
      result.partitions.push_back({partition.partition_index, error_code});
  }
  core_.RespondWhenCommitted(call.id, std::move(response));
}

ErrorCode GrowthAnnouncements::Store(const Call& call, const std::string& reserved_group,
                                     std::string_view topic, const Uuid& topic_id, int64_t partition_count) {
  if (reserved_groups_.empty() && reserved_group.size() > kMaxReservedGroupIdBytes)
    return ErrorCode::kInvalidGroupId;
  const std::optional<TopicLookup::Topic> found = topics_ == nullptr ? std::nullopt : topics_->Find(topic);
  if (!found || found->id != topic_id) return ErrorCode::kUnknownTopicId;
  if (partition_count <= found->partition_count) return ErrorCode::kNone;
  if (partition_count - found->partition_count > kMaxAnnouncedPartitions) {
    return ErrorCode::kInvalidPartitions;
  }
  // The CreatePartitions request of an earlier and larger announcement may still be on its way.
  if (const auto earlier = FindFuturePartitions(topic)) {
    partition_count = std::max<int64_t>(partition_count, earlier->end);
  }
  if (core_.appended_bytes() >= kMaxStartOffsetBytesPerRequest) return ErrorCode::kCoordinatorNotAvailable;
  GroupGrowth growth{.address = call.client_host};
  growth.offset_bytes = core_.offsets.TopicGrowthBytes(reserved_group, topic) +
                        core_.offsets.OffsetGrowthBytes(reserved_group, topic, kAnnouncementPartition, 0);
  Group* group = core_.FindGroup(reserved_group);
  const ErrorCode error = group == nullptr ? core_.TryCreateGroup(GroupType::kClassic, reserved_group, growth)
                                           : core_.Reserve(*group, growth);
  if (error != ErrorCode::kNone) return ErrorCode::kCoordinatorNotAvailable;
  reserved_groups_.emplace(reserved_group);
  // The record is written even if it is unchanged. The write fails on a broker that has lost the shard
  // without noticing, and such a broker must not confirm the announcement.
  std::vector<Record> records;
  Put(reserved_group, topic, kAnnouncementPartition, topic_id, partition_count, records);
  core_.AppendRecords(std::move(records));
  return ErrorCode::kNone;
}

SubscriptionParser::Filter GrowthAnnouncements::GrowingTopics() const {
  return [this](std::string_view topic) { return FindFuturePartitions(topic).has_value(); };
}

void GrowthAnnouncements::OnJoin(const Call& call, const kafka::JoinGroupRequest& request) {
  if (reserved_groups_.empty() || request.protocol_type.view() != "consumer") return;
  SubscriptionParser parser(GrowingTopics());
  for (const auto& protocol : request.protocols) parser.AddSubscription(protocol.metadata.view());
  for (const std::string_view topic : parser.TakeTopics()) AddStartOffsets(call, request.group_id, topic);
}

void GrowthAnnouncements::OnSync(const Call& call, const Group& group) {
  if (reserved_groups_.empty()) return;
  // JoinGroup does not wait for its offsets, and their write may have failed.
  for (const std::string_view topic : group.Subscriptions(GrowingTopics()))
    AddStartOffsets(call, group.id(), topic);
}

void GrowthAnnouncements::OnCommit(const Call& call, const kafka::OffsetCommitRequest& request) {
  TopicNames topics;
  for (const auto& topic : request.topics) topics.insert(topic.name.view());
  for (const std::string_view topic : topics) AddStartOffsets(call, request.group_id, topic);
}

void GrowthAnnouncements::OnAssignment(const Call& call, const Group& group) {
  std::set<std::string> topics;
  for (const auto& [topic, withheld] : group.withheld.topics) {
    if (group.IsSubscribedTo(topic)) topics.insert(topic);
  }
  for (const std::string& reserved : reserved_groups_) {
    const OffsetStore::Topics* announced = core_.offsets.Find(reserved);
    if (announced == nullptr) continue;
    for (const auto& [topic, partitions] : *announced) {
      if (group.IsSubscribedTo(topic)) topics.insert(topic);
    }
  }
  for (const std::string& topic : topics) AddStartOffsets(call, group.id(), topic);
}

void GrowthAnnouncements::OnTopicsGrowing(const std::vector<std::string>& topics) {
  // A group that a limit leaves out gets its offsets with its next assignment or commit.
  AddStartOffsetsToAllGroups(Call(), TopicNames(topics.begin(), topics.end()));
}

void GrowthAnnouncements::RemoveUnusedStart(Group& group) {
  // The members fetch their offsets within this time after an assignment.
  constexpr absl::Duration kStartLifetime = absl::Seconds(90);
  WithheldChildren& withheld = group.withheld;
  const bool is_running = group.member_count() > 0;
  if (is_running && (withheld.topics.empty() || core_.now.monotonic - withheld.assigned_at < kStartLifetime))
    return;
  const OffsetStore::Topics* offsets = core_.offsets.Find(group.id());
  if (offsets == nullptr) return;
  std::vector<OffsetKey> unused;
  for (const auto& [topic, partitions] : *offsets) {
    const bool has_committed = std::ranges::any_of(partitions, [](const auto& entry) {
      const CommittedOffset* offset = entry.second.Latest();
      return offset != nullptr && offset->offset > 0 && offset->metadata != kGroupStartMetadata;
    });
    if (has_committed) continue;
    const auto tracked = withheld.topics.find(topic);
    if (is_running && (tracked == withheld.topics.end() || !tracked->second.partitions.empty())) continue;
    for (const auto& [partition, entry] : partitions) {
      if (entry.Latest() == nullptr || entry.Latest()->metadata != kGroupStartMetadata) continue;
      unused.push_back({group.id(), topic, partition});
      if (is_running) tracked->second.start_removed = true;
    }
  }
  Erase(std::move(unused));
}

void GrowthAnnouncements::Erase(std::vector<OffsetKey> keys) {
  std::sort(keys.begin(), keys.end());
  for (const OffsetKey& key : keys) {
    core_.EraseOffset(key.group, key.topic, key.partition);
    core_.AppendRecords({OffsetTombstone(key.group, key.topic, key.partition)});
  }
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
  Erase(std::move(completed));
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

bool GrowthAnnouncements::AddStartOffsetsToAllGroups(const Call& call, const TopicNames& growing) {
  if (growing.empty()) return true;
  const auto is_growing = [&growing](std::string_view topic) { return growing.contains(topic); };
  for (const std::string& group_id : core_.GroupIds()) {
    const Group* group = core_.FindGroup(group_id);
    if (group == nullptr) continue;
    const std::vector<std::string_view> subscribed = group->Subscriptions(is_growing);
    TopicNames consumed(subscribed.begin(), subscribed.end());
    if (const OffsetStore::Topics* offsets = core_.offsets.Find(group_id)) {
      for (const auto& [topic, partitions] : *offsets) {
        const auto name = growing.find(topic);
        if (name == growing.end()) continue;
        const std::optional<TopicLookup::Topic> found = topics_->Find(topic);
        const auto is_of_topic = [&found](const auto& entry) {
          return BelongsToTopic(entry.second.Latest(), found->id);
        };
        // The key of `offsets` may move when offsets are added, but the name in `growing` does not.
        if (found && std::any_of(partitions.begin(), partitions.end(), is_of_topic)) consumed.insert(*name);
      }
    }
    for (const std::string_view topic : consumed) {
      if (!AddStartOffsets(call, group_id, topic)) return false;
    }
  }
  return true;
}

bool GrowthAnnouncements::AddStartOffsets(const Call& call, std::string_view group_id,
                                          std::string_view topic) {
  const std::optional<FuturePartitions> future = FindFuturePartitions(topic);
  std::optional<TopicLookup::OrderedTopic> ordered;
  if (topics_ != nullptr && DOHLE_RULE(start_children_at_zero)) ordered = topics_->FindOrdered(topic);
  if (!future && !ordered) return true;
  Group* group = core_.FindGroup(group_id);
  if (kafka::IsGrowthGroup(group_id) || group == nullptr || !group->StoresOffsets()) return true;
  if (ordered) {
    const auto tracked = group->withheld.topics.find(topic);
    const bool may_store = tracked != group->withheld.topics.end() && !tracked->second.start_removed;
    const GroupStart* start = may_store ? tracked->second.start.get() : nullptr;
    if (start != nullptr && start->done && start->topic_id == ordered->id) {
      std::vector<int32_t> all(start->offsets.size());
      std::iota(all.begin(), all.end(), 0);
      if (!PutStartOffsets(call, *group, topic, ordered->id, all, start)) return false;
    }
    const auto committed = [&](int32_t partition) {
      return core_.offsets.PositionOf(group_id, topic, ordered->id, partition);
    };
    if (!PutStartOffsets(call, *group, topic, ordered->id,
                         ChildrenToStartAtZero(ordered->growths, committed)))
      return false;
  }
  if (!future) return true;
  DOHLE_CHECK(int64_t{future->end} - future->first <= kMaxAnnouncedPartitions);
  // Start offsets are written in ascending order, so a group that has the first and the last one has all of
  // them.
  if (HasOffset(group_id, topic, future->topic_id, future->first) &&
      HasOffset(group_id, topic, future->topic_id, future->end - 1)) {
    return true;
  }
  std::vector<int32_t> partitions(static_cast<size_t>(future->end - future->first));
  std::iota(partitions.begin(), partitions.end(), future->first);
  return PutStartOffsets(call, *group, topic, future->topic_id, partitions);
}

bool GrowthAnnouncements::PutStartOffsets(const Call& call, Group& group, std::string_view topic,
                                          const Uuid& topic_id, const std::vector<int32_t>& partitions,
                                          const GroupStart* found) {
  const std::string& group_id = group.id();
  const std::string_view metadata = found == nullptr ? "" : kGroupStartMetadata;
  std::vector<Record> records;
  size_t write_bytes = 0;
  size_t done = 0;
  for (; done < partitions.size() && core_.appended_bytes() < kMaxStartOffsetBytesPerRequest; ++done) {
    const int32_t partition = partitions[done];
    if (HasOffset(group_id, topic, topic_id, partition)) continue;
    GroupGrowth growth{.address = call.client_host, .unsolicited = true};
    growth.offset_bytes = core_.offsets.TopicGrowthBytes(group_id, topic) +
                          core_.offsets.OffsetGrowthBytes(group_id, topic, partition, metadata.size());
    if (core_.Reserve(group, growth) != ErrorCode::kNone) break;
    const int64_t offset = found == nullptr ? 0 : found->offsets[static_cast<size_t>(partition)];
    Put(group_id, topic, partition, topic_id, offset, records, metadata);
    write_bytes += records.back().size();
    if (write_bytes < kSplitWriteBytes) continue;
    core_.AppendRecords(std::exchange(records, {}));
    write_bytes = 0;
  }
  if (!records.empty()) core_.AppendRecords(std::move(records));
  return done == partitions.size();
}

void GrowthAnnouncements::Put(std::string_view group_id, std::string_view topic, int32_t partition,
                              const Uuid& topic_id, int64_t value, std::vector<Record>& records,
                              std::string_view metadata) {
  CommittedOffset offset;
  offset.offset = value;
  offset.metadata = metadata;
  offset.commit_timestamp_ms = core_.now.wall_ms;
  offset.topic_id = topic_id;
  records.push_back(OffsetRecord(group_id, topic, partition, offset));
  core_.PutOffset(group_id, topic, partition, std::move(offset), records.size() - 1);
}

}  // namespace dohle::coordinator
