#include "broker/coordinator/group_offsets.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/coordinator/state/group_limits.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"

namespace dohle::coordinator {
namespace {

constexpr std::string_view kModule = "coordinator";
constexpr int16_t kFirstVersionWithGroupIdNotFound = 9;

// Returns the number of UTF-16 code units in `utf8`, because Kafka applies its limit to Java's string length.
size_t Utf16Length(std::string_view utf8) {
  size_t length = 0;
  for (const char c : utf8) {
    const auto byte = static_cast<uint8_t>(c);
    if ((byte & 0xC0u) != 0x80) ++length;
    if (byte >= 0xF0) ++length;
  }
  return length;
}

std::string_view MetadataOf(const kafka::OffsetCommitRequest::OffsetCommitRequestPartition& partition) {
  return partition.committed_metadata ? partition.committed_metadata->view() : "";
}

size_t EstimateRecordBytes(const kafka::OffsetCommitRequest& request) {
  constexpr size_t kFixedBytesPerRecord = 56;
  size_t bytes = 0;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      bytes +=
          kFixedBytesPerRecord + request.group_id.size() + topic.name.size() + MetadataOf(partition).size();
    }
  }
  return bytes;
}

int64_t ExpiryTimestampMs(int64_t now_ms, int64_t retention_ms) {
  if (retention_ms == -1) return kNoExpiry;
  // A sum that overflows would lie in the past, and the offset would be deleted at once.
  return now_ms > 0 && retention_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + retention_ms;
}

void SetOffset(FetchedGroup& fetched_group, int32_t partition, const CommittedOffset* offset,
               ErrorCode error) {
  auto& fetched = fetched_group.topics.back().partitions.emplace_back();
  fetched.partition_index = partition;
  fetched.error_code = Code(error);
  fetched.committed_offset = -1;
  if (offset == nullptr || error != ErrorCode::kNone) return;
  fetched.committed_offset = offset->offset;
  fetched.committed_leader_epoch = offset->leader_epoch;
  fetched.metadata = Own(offset->metadata);
}

}  // namespace

size_t GroupOffsets::OffsetGrowthBytes(std::string_view group, std::string_view topic, int32_t partition,
                                       size_t metadata_size, bool transactional) const {
  const size_t bytes = core_.offsets.OffsetGrowthBytes(group, topic, partition, metadata_size);
  // The commit marker cannot be refused, so the memory that the offset needs afterwards is checked now.
  return transactional ? std::max(bytes, PendingOffsets::EntryBytes(group, topic, metadata_size)) : bytes;
}

size_t GroupOffsets::CommitGrowthBytes(const kafka::OffsetCommitRequest& request, bool transactional) const {
  size_t bytes = 0;
  for (const auto& topic : request.topics) {
    bytes += core_.offsets.TopicGrowthBytes(request.group_id, topic.name);
    for (const auto& partition : topic.partitions) {
      bytes += OffsetGrowthBytes(request.group_id, topic.name, partition.partition_index,
                                 MetadataOf(partition).size(), transactional);
    }
  }
  return bytes;
}

ErrorCode GroupOffsets::ValidateCommit(const Call& call, const kafka::OffsetCommitRequest& request,
                                       const GroupGrowth& growth, bool transactional) {
  if (Group* group = core_.FindGroup(request.group_id)) {
    if (call.from_restore) return ErrorCode::kNone;
    return core_.KindOf(group->type()).AcceptCommit(*group, call, request, transactional);
  }
  if (request.generation_id_or_member_epoch >= 0) {
    return call.version >= kFirstVersionWithGroupIdNotFound ? ErrorCode::kGroupIdNotFound
                                                            : ErrorCode::kIllegalGeneration;
  }
  // The commit comes from a tool or from a consumer with manual assignment. It creates a group that only
  // stores offsets.
  return core_.TryCreateGroup(GroupType::kClassic, request.group_id, growth);
}

void GroupOffsets::Commit(const Call& call, const kafka::OffsetCommitRequest& request,
                          std::shared_ptr<const TransactionalWrite> transaction) {
  const bool transactional = transaction != nullptr;
  GroupGrowth growth{.address = call.client_host, .group_full_error = ErrorCode::kInvalidCommitOffsetSize};
  growth.unsolicited = call.from_link;  // The source must not use up the memory of the local groups.
  ErrorCode error = ToGroupError(ErrorCode::kRecordListTooLarge);
  if (EstimateRecordBytes(request) <= kMaxCommitRecordBytes) {
    growth.offset_bytes = CommitGrowthBytes(request, transactional);
    error = ValidateCommit(call, request, growth, transactional);
  }
  // This error applies only to offsets that need more memory. The group can always replace the offsets that
  // it has.
  ErrorCode memory_error = ErrorCode::kNone;
  if (error == ErrorCode::kNone) {
    growth_.OnCommit(call, request);
    memory_error = core_.Reserve(*core_.FindGroup(request.group_id), growth);
  }
  kafka::OffsetCommitResponse response;
  std::vector<Record> records;
  ShardCore::KeyedOffsets staged;
  CommittedOffset offset;
  offset.imported = call.from_link;
  offset.commit_timestamp_ms = core_.now.wall_ms;
  offset.expire_timestamp_ms = ExpiryTimestampMs(core_.now.wall_ms, request.retention_time_ms);
  const auto max_metadata = static_cast<size_t>(core_.config.offset_metadata_max_bytes);
  for (const auto& topic : request.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = Own(topic.name);
    topic_response.topic_id = topic.topic_id;
    topic_response.partitions.reserve(topic.partitions.size());
    offset.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& result = topic_response.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      result.error_code = Code(error);
      if (error != ErrorCode::kNone) continue;
      const std::string_view metadata = MetadataOf(partition);
      if (Utf16Length(metadata) > max_metadata && !call.from_restore) {
        result.error_code = Code(ErrorCode::kOffsetMetadataTooLarge);
        continue;
      }
      if (memory_error != ErrorCode::kNone &&
          OffsetGrowthBytes(request.group_id, topic.name, result.partition_index, metadata.size(),
                            transactional) > 0) {
        result.error_code = Code(memory_error);
        continue;
      }
      offset.offset = partition.committed_offset;
      offset.leader_epoch = partition.committed_leader_epoch;
      offset.metadata = metadata;
      records.push_back(OffsetRecord(request.group_id, topic.name, partition.partition_index, offset));
      if (transactional) {
        staged.emplace_back(OffsetKey{std::string(request.group_id.view()), std::string(topic.name.view()),
                                      result.partition_index},
                            offset);
      } else {
        core_.PutOffset(request.group_id, topic.name, partition.partition_index, offset, records.size() - 1);
      }
    }
    DOHLE_CHECK(topic_response.partitions.size() == topic.partitions.size());
  }
  DOHLE_CHECK(error == ErrorCode::kNone || records.empty());
  if (error != ErrorCode::kNone) return core_.Respond(call.id, std::move(response));
  if (!staged.empty()) {
    return core_.AppendTransactional(std::move(transaction), std::move(records), std::move(staged), call.id,
                                     std::move(response));
  }
  if (!records.empty()) core_.AppendRecords(std::move(records));
  core_.RespondWhenCommitted(call.id, std::move(response));
}

std::optional<TopicLookup::Topic> GroupOffsets::FindMirror(std::string_view name) const {
  const std::optional<TopicLookup::Topic> found = topics_ != nullptr ? topics_->Find(name) : std::nullopt;
  return found && found->mirror ? found : std::nullopt;
}

const CommittedOffset* GroupOffsets::LatestOf(std::string_view group, std::string_view topic, const Uuid& id,
                                              int32_t partition) const {
  const CommittedOffset* offset = core_.offsets.Latest(group, topic, partition);
  return offset != nullptr && (offset->topic_id.is_zero() || offset->topic_id == id) ? offset : nullptr;
}

bool GroupOffsets::HasOwnOffset(std::string_view group, std::string_view topic, const Uuid& id,
                                int32_t partition) const {
  const CommittedOffset* offset = LatestOf(group, topic, id, partition);
  return (offset != nullptr && !offset->imported) || core_.offsets.pending().Has(group, topic, partition);
}

bool GroupOffsets::HasOwnOffsetOfMirror(std::string_view group) const {
  for (const OffsetKey& key : core_.offsets.pending().KeysOf(group)) {
    if (FindMirror(key.topic)) return true;
  }
  const OffsetStore::Topics* topics = core_.offsets.Find(group);
  return topics != nullptr && std::ranges::any_of(*topics, [&](const auto& topic) {
           const std::optional<TopicLookup::Topic> mirror = FindMirror(topic.first);
           return mirror && std::ranges::any_of(topic.second, [&](const auto& partition) {
                    return HasOwnOffset(group, topic.first, mirror->id, partition.first);
                  });
         });
}

void GroupOffsets::Import(RequestId request, const MirrorOffsets& source, ImportResult* result) {
  const std::optional<TopicLookup::Topic> mirror = FindMirror(source.topic);
  Group* group = core_.FindGroup(source.group);
  if (group != nullptr && !group->StoresOffsets()) result->error = ErrorCode::kGroupIdNotFound;
  if (!mirror || mirror->id != source.topic_id) result->error = ErrorCode::kUnknownTopicId;
  if (result->error != ErrorCode::kNone) return core_.Respond(request, kafka::OffsetCommitResponse());
  result->moved = HasOwnOffsetOfMirror(source.group);
  if (group != nullptr) RemoveVanished(*group, source, result);
  kafka::OffsetCommitRequest commit;
  commit.group_id = source.group;
  auto& topic = commit.topics.emplace_back();
  topic.name = source.topic;
  topic.topic_id = source.topic_id;
  for (int32_t index = 0; index < std::ssize(source.partitions); ++index) {
    if (HasOwnOffset(source.group, source.topic, source.topic_id, index)) continue;
    const MirrorOffsets::Partition& partition = source.partitions[static_cast<size_t>(index)];
    const CommittedOffset* present = LatestOf(source.group, source.topic, source.topic_id, index);
    const int64_t imported = present != nullptr ? present->offset : -1;
    const int64_t offset = DecideImport(partition, imported, result);
    const bool has_new_metadata =
        present != nullptr && offset == partition.offset && present->metadata != partition.metadata;
    if (offset != imported || has_new_metadata) {
      // The source's leader epoch is left out, because a consumer would wait until the mirror has reached it.
      topic.partitions.push_back({index, offset, -1, Own(partition.metadata)});
    }
  }
  if (!topic.partitions.empty())
    return Commit({.id = request, .from_restore = true, .from_link = true}, commit);
  // The result may depend on offsets that are not replicated yet, so it has an entry for the error of their write.
  kafka::OffsetCommitResponse unchanged;
  unchanged.topics.emplace_back().partitions.emplace_back();
  core_.RespondWhenCommitted(request, std::move(unchanged));
}

void GroupOffsets::RemoveVanished(Group& group, const MirrorOffsets& source, ImportResult* result) {
  if (!group.AllowsExpiry() || group.has_unknown_records || group.IsSubscribedTo(source.topic)) return;
  const bool reads_on_source = std::ranges::any_of(
      source.partitions, [](const auto& each) { return each.offset >= 0 || each.unknown; });
  // Only a group that has had members here has a protocol type. They need not commit in idle partitions.
  const bool has_moved = result->moved || !group.ListedProtocolType().empty();
  Tombstones tombstones;
  bool erased = false;
  for (int32_t index = 0; index < std::ssize(source.partitions); ++index) {
    const MirrorOffsets::Partition& partition = source.partitions[static_cast<size_t>(index)];
    const CommittedOffset* present = LatestOf(source.group, source.topic, source.topic_id, index);
    if (present == nullptr || partition.offset >= 0 || partition.unknown ||
        HasOwnOffset(source.group, source.topic, source.topic_id, index))
      continue;
    // A group that has moved still needs its offsets after it has been deleted on the source. The source never has the
    // start offset of an added partition.
    const bool is_needed = has_moved || (source.has_grown && present->offset == 0 && reads_on_source);
    if (is_needed ? !IsExpired(*present, group) : !source.may_remove) {
      result->vanished |= !is_needed;
      continue;
    }
    Erase({source.group, source.topic, index}, tombstones);
    erased = true;
  }
  if (erased && !reads_on_source && ExpireGroup(group, tombstones) && group.Is(GroupState::kEmpty)) {
    log::LimitedInfo(kModule, "Removed group {} because the source of the link has removed it.", group.id());
    RemoveGroup(group, tombstones);
  }
  Flush(tombstones);
}

std::vector<AwaitedMirror> GroupOffsets::FindAwaitedMirrors(const FetchGroupRequest& request) const {
  DOHLE_CHECK(request.topics.has_value());
  std::vector<AwaitedMirror> awaited;
  for (const auto& topic : *request.topics) {
    const std::optional<TopicLookup::Topic> mirror = FindMirror(topic.name);
    if (!mirror) continue;
    bool needs_import = false, lacks_offset = false;
    for (const int32_t index : topic.partition_indexes) {
      if (HasOwnOffset(request.group_id, topic.name, mirror->id, index)) continue;
      needs_import = true;
      lacks_offset |= LatestOf(request.group_id, topic.name, mirror->id, index) == nullptr;
    }
    if (!needs_import) continue;
    bool has_own = false, has_import = false;
    for (int32_t index = 0; index < mirror->partition_count; ++index) {
      const CommittedOffset* offset = LatestOf(request.group_id, topic.name, mirror->id, index);
      has_own |= offset != nullptr && !offset->imported;
      has_import |= offset != nullptr && offset->imported && offset->offset > 0;
    }
    awaited.push_back({std::string(topic.name.view()), lacks_offset, has_own && !has_import});
  }
  return awaited;
}

bool GroupOffsets::KeepsImports(std::string_view topic) const {
  if (FindMirror(topic)) return true;
  const std::optional<int64_t> since_ms = topics_ != nullptr ? topics_->PromotionTimeMs(topic) : std::nullopt;
  return since_ms && *since_ms > core_.now.wall_ms - core_.config.offsets_retention_minutes * int64_t{60'000};
}

void GroupOffsets::Fetch(const Call& call, const FetchGroupRequest& request, bool require_stable) {
  require_stable = require_stable && DOHLE_RULE(require_stable_offsets);
  FetchedGroup fetched_group;
  fetched_group.group_id = Own(request.group_id);
  if (const Group* group = core_.FindGroup(request.group_id)) {
    fetched_group.error_code =
        Code(group->ValidateFetch(View(request.member_id).value_or(""), request.member_epoch));
    if (fetched_group.error_code != 0) return core_.Respond(call.id, std::move(fetched_group));
  }
  const bool exists = require_stable ? core_.FindGroup(request.group_id) != nullptr
                                     : core_.FindCommittedGroup(request.group_id) != nullptr;
  const OffsetStore::Topics* offsets = exists ? core_.offsets.Find(request.group_id) : nullptr;
  if (request.topics) {
    FetchSome(request, offsets, require_stable, fetched_group);
  } else {
    FetchAll(request.group_id, offsets, require_stable, fetched_group);
  }
  if (require_stable) {
    core_.RespondWhenCommitted(call.id, std::move(fetched_group));
  } else {
    core_.Respond(call.id, std::move(fetched_group));
  }
}

void GroupOffsets::FetchSome(const FetchGroupRequest& request, const OffsetStore::Topics* offsets,
                             bool stable, FetchedGroup& fetched_group) const {
  fetched_group.topics.reserve(request.topics->size());
  for (const auto& topic : *request.topics) {
    auto& fetched = fetched_group.topics.emplace_back();
    fetched.name = Own(topic.name);
    fetched.topic_id = topic.topic_id;
    fetched.partitions.reserve(topic.partition_indexes.size());
    const OffsetStore::Partitions* partitions = nullptr;
    if (offsets != nullptr) {
      const auto found = offsets->find(topic.name.view());
      if (found != offsets->end()) partitions = &found->second;
    }
    for (const int32_t index : topic.partition_indexes) {
      if (stable && core_.offsets.pending().Has(request.group_id, topic.name, index)) {
        SetOffset(fetched_group, index, nullptr, ErrorCode::kUnstableOffsetCommit);
        continue;
      }
      const CommittedOffset* offset = nullptr;
      if (partitions != nullptr) {
        const auto found = partitions->find(index);
        if (found != partitions->end()) offset = Visible(found->second, stable);
      }
      // The offset belongs to a deleted topic with the same name.
      if (offset != nullptr && !offset->topic_id.is_zero() && !topic.topic_id.is_zero() &&
          offset->topic_id != topic.topic_id) {
        offset = nullptr;
      }
      SetOffset(fetched_group, index, offset, ErrorCode::kNone);
    }
    DOHLE_CHECK(fetched.partitions.size() == topic.partition_indexes.size());
  }
}

void GroupOffsets::FetchAll(std::string_view group_id, const OffsetStore::Topics* offsets, bool stable,
                            FetchedGroup& fetched_group) const {
  if (offsets == nullptr) return;
  std::map<std::string_view, std::map<int32_t, const CommittedOffset*>> sorted;
  for (const auto& [topic, partitions] : *offsets) {
    for (const auto& [index, slot] : partitions) {
      if (const CommittedOffset* offset = Visible(slot, stable)) sorted[topic].emplace(index, offset);
    }
  }
  fetched_group.topics.reserve(sorted.size());
  for (const auto& [topic, partitions] : sorted) {
    fetched_group.topics.emplace_back().name = Own(topic);
    for (const auto& [index, offset] : partitions) {
      const bool unstable = stable && core_.offsets.pending().Has(group_id, topic, index);
      SetOffset(fetched_group, index, offset, unstable ? ErrorCode::kUnstableOffsetCommit : ErrorCode::kNone);
    }
  }
}

void GroupOffsets::Delete(const Call& call, const kafka::OffsetDeleteRequest& request) {
  kafka::OffsetDeleteResponse response;
  Group* group = core_.FindGroup(request.group_id);
  if (group == nullptr || !group->StoresOffsets()) {
    response.error_code = Code(ErrorCode::kGroupIdNotFound);
  } else if (!group->AllowsOffsetDeletion()) {
    response.error_code = Code(ErrorCode::kNonEmptyGroup);
  }
  if (response.error_code != 0) return core_.Respond(call.id, std::move(response));
  // The group is looked up only once, because its id can be long.
  const OffsetStore::Topics* stored = core_.offsets.Find(request.group_id);
  Tombstones tombstones;
  for (const auto& topic : request.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = Own(topic.name);
    const bool subscribed = group->IsSubscribedTo(topic.name);
    for (const auto& partition : topic.partitions) {
      auto& result = topic_response.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      const Versioned<CommittedOffset>* slot =
          OffsetStore::FindIn(stored, topic.name, partition.partition_index);
      if (subscribed) {
        result.error_code = Code(ErrorCode::kGroupSubscribedToTopic);
      } else if ((slot != nullptr && slot->Latest() != nullptr) ||
                 core_.offsets.pending().Has(request.group_id, topic.name, partition.partition_index)) {
        Erase({group->id(), std::string(topic.name.view()), partition.partition_index}, tombstones);
      }
    }
  }
  Flush(tombstones);
  core_.RespondWhenCommitted(call.id, std::move(response));
}

void GroupOffsets::EraseAll(std::string_view group_id, Tombstones& tombstones) {
  std::vector<OffsetKey> keys;
  if (const OffsetStore::Topics* topics = core_.offsets.Find(group_id)) {
    for (const auto& [topic, partitions] : *topics) {
      for (const auto& [index, slot] : partitions) {
        if (slot.Latest() != nullptr) keys.push_back({std::string(group_id), topic, index});
      }
    }
  }
  for (OffsetKey& key : core_.offsets.pending().KeysOf(group_id)) {
    if (core_.offsets.Latest(key.group, key.topic, key.partition) == nullptr) keys.push_back(std::move(key));
  }
  std::sort(keys.begin(), keys.end());
  for (const OffsetKey& key : keys) Erase(key, tombstones);
}

void GroupOffsets::DeleteGroups(const Call& call, const std::vector<std::string_view>& group_ids) {
  kafka::DeleteGroupsResponse response;
  Tombstones tombstones;
  for (const std::string_view id : group_ids) {
    if (core_.appended_bytes() >= kMaxBytesPerTurn) break;
    auto& result = response.results.emplace_back();
    result.group_id = Own(id);
    const Group* group = core_.FindGroup(id);
    if (group == nullptr || group->IsInUse(core_.now.wall_ms)) {
      result.error_code = Code(group == nullptr ? ErrorCode::kGroupIdNotFound : ErrorCode::kNonEmptyGroup);
      continue;
    }
    log::LimitedInfo(kModule, "Deleted group {} at the request of a client.", id);
    EraseAll(id, tombstones);
    RemoveGroup(*group, tombstones);
    Flush(tombstones);
  }
  core_.RespondWhenCommitted(call.id, std::move(response));
}

bool GroupOffsets::IsExpired(const CommittedOffset& offset, const Group& group) const {
  const int64_t now_ms = core_.now.wall_ms;
  if (offset.expire_timestamp_ms != kNoExpiry) return now_ms >= offset.expire_timestamp_ms;
  const int64_t since_ms = group.RetentionStartMs(offset.commit_timestamp_ms);
  // `since_ms` can be any value from the log, so subtracting it could overflow.
  return since_ms <= now_ms - core_.config.offsets_retention_minutes * int64_t{60'000};
}

// Erases the expired offsets of `group`. Returns true if the group has no offsets left.
bool GroupOffsets::ExpireGroup(Group& group, Tombstones& tombstones) {
  const std::string& id = group.id();
  const OffsetStore::Topics* topics = core_.offsets.Find(id);
  const bool open = core_.offsets.pending().HasGroup(id);
  if (topics == nullptr) return !open;
  bool all_expired = true;
  std::vector<OffsetKey> expired;
  for (const auto& [topic, partitions] : *topics) {
    const bool subscribed = group.IsSubscribedTo(topic);
    for (const auto& [index, slot] : partitions) {
      const CommittedOffset* offset = slot.Latest();
      if (offset == nullptr) continue;
      if (!subscribed && IsExpired(*offset, group) && !core_.offsets.pending().Has(id, topic, index) &&
          !(offset->imported && KeepsImports(topic))) {
        expired.push_back({id, topic, index});
      } else {
        all_expired = false;
      }
    }
  }
  std::sort(expired.begin(), expired.end());
  for (const OffsetKey& key : expired) Erase(key, tombstones);
  return all_expired && !open;
}

void GroupOffsets::Erase(const OffsetKey& key, Tombstones& tombstones) {
  core_.EraseOffset(key.group, key.topic, key.partition);
  tombstones.records.push_back(OffsetTombstone(key.group, key.topic, key.partition));
  tombstones.bytes += tombstones.records.back().size();
  if (tombstones.bytes >= kSplitWriteBytes) Flush(tombstones);
}

void GroupOffsets::RemoveGroup(const Group& group, Tombstones& tombstones) {
  // These records must be in the same write as the removal of the group.
  for (Record& tombstone : core_.TombstonesOf(group)) {
    tombstones.bytes += tombstone.size();
    tombstones.records.push_back(std::move(tombstone));
  }
  core_.RemoveGroup(std::string(group.id()));
}

void GroupOffsets::Flush(Tombstones& tombstones) {
  if (!tombstones.records.empty()) core_.AppendRecords(std::exchange(tombstones, {}).records);
}

bool GroupOffsets::Expire() {
  growth_.RemoveCompleted();
  Tombstones tombstones;
  for (const std::string& id : core_.GroupIds()) {
    if (core_.FindGroup(id) == nullptr) continue;
    if (core_.appended_bytes() >= kMaxBytesPerTurn) {
      Flush(tombstones);
      return false;
    }
    Group& group = *core_.FindGroup(id);
    if (!group.AllowsExpiry() || group.has_unknown_records) continue;
    if (!ExpireGroup(group, tombstones) || !group.Is(GroupState::kEmpty)) continue;
    log::LimitedInfo(kModule, "Removed group {} because it is empty and its offsets have expired.", id);
    RemoveGroup(group, tombstones);
    if (tombstones.bytes >= kSplitWriteBytes) Flush(tombstones);
  }
  Flush(tombstones);
  return true;
}

bool GroupOffsets::OnTopicsDeleted(const std::vector<DeletedTopic>& topics) {
  std::multimap<std::string_view, Uuid> deleted;
  for (const DeletedTopic& topic : topics) deleted.emplace(topic.name, topic.id);
  const auto is_deleted = [&deleted](std::string_view name, const Uuid& id) {
    const auto [begin, end] = deleted.equal_range(name);
    return std::any_of(begin, end, [&id](const auto& topic) { return id.is_zero() || id == topic.second; });
  };
  Tombstones tombstones;
  for (const auto& [key, topic_id] : core_.offsets.pending().AllKeys()) {
    if (is_deleted(key.topic, topic_id)) Erase(key, tombstones);
  }
  // The records are written in a fixed order, because a simulation must not depend on the order of a hash
  // table.
  std::vector<std::string_view> group_ids;
  for (const auto& [group_id, stored] : core_.offsets.groups()) group_ids.push_back(group_id);
  std::sort(group_ids.begin(), group_ids.end());
  for (const std::string_view group_id : group_ids) {
    if (core_.appended_bytes() >= kMaxBytesPerTurn) {
      Flush(tombstones);
      return false;
    }
    std::vector<OffsetKey> keys;
    for (const auto& [name, partitions] : *core_.offsets.Find(group_id)) {
      if (!deleted.contains(name)) continue;
      for (const auto& [index, slot] : partitions) {
        const CommittedOffset* offset = slot.Latest();
        if (offset != nullptr && is_deleted(name, offset->topic_id))
          keys.push_back({std::string(group_id), name, index});
      }
    }
    std::sort(keys.begin(), keys.end());
    // The erasure takes effect in the tables only when its write is committed, so `group_ids` stays valid.
    for (const OffsetKey& key : keys) Erase(key, tombstones);
  }
  Flush(tombstones);
  return true;
}

}  // namespace dohle::coordinator
