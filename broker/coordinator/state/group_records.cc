#include "broker/coordinator/state/group_records.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/state/consumer_records.h"
#include "lib/base/status.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/group_metadata_key.h"
#include "lib/kafka/messages/group_metadata_value.h"
#include "lib/kafka/messages/offset_commit_key.h"
#include "lib/kafka/messages/offset_commit_value.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kGroupValueVersion = 3;
constexpr int16_t kOffsetValueVersion = 4;
constexpr int16_t kOffsetValueVersionWithExpiry = 1;  // Only this version has an expiry time.

// The record types in the order in which Apache Kafka deletes them, for consumer, share, streams and classic groups.
constexpr int16_t kTombstoneOrder[] = {8,  7,  6,  5,  16, 4,  3,  14, 13, 12,
                                       10, 15, 11, 22, 21, 20, 19, 17, 23, 2};
constexpr int16_t kShareMemberRecordType = 10;
constexpr int16_t kStreamsMemberRecordType = 19;
// The longest session timeout that Apache Kafka allows for share and streams groups by default.
constexpr int64_t kUnservedSessionTimeoutMs = 60'000;

StatusOr<std::string> GroupKey(std::string_view group_id) {
  kafka::GroupMetadataKey key;
  key.group = group_id;
  return kafka::TryEncodeCoordinatorKey(key);
}

StatusOr<std::string> OffsetKeyBytes(std::string_view group_id, std::string_view topic, int32_t partition) {
  kafka::OffsetCommitKey key;
  key.group = group_id;
  key.topic = topic;
  key.partition = partition;
  return kafka::TryEncodeCoordinatorKey(key);
}

std::optional<kafka::Text> Borrow(const std::optional<std::string>& text) {
  if (!text) return std::nullopt;
  return kafka::Text(*text);
}

}  // namespace

Record MakeTombstone(StatusOr<std::string> key) {
  if (!key.ok()) return {"", std::nullopt, /*encoding_failed=*/true};
  return {*std::move(key), std::nullopt};
}

Record MakeRecord(StatusOr<std::string> key, StatusOr<std::string> value) {
  if (!key.ok() || !value.ok()) return {"", std::nullopt, /*encoding_failed=*/true};
  return {*std::move(key), *std::move(value)};
}

Record GroupRecord(const Group& group, const StringMap<std::string>& assignments) {
  kafka::GroupMetadataValue value;
  value.protocol_type = group.protocol_type() ? std::string_view(*group.protocol_type()) : "";
  value.generation = group.generation();
  value.protocol = Borrow(group.protocol_name());
  value.leader = Borrow(group.leader());
  value.current_state_timestamp = group.state_timestamp_ms();
  value.members.reserve(group.members().size());
  for (const Member& member : group.members()) {
    auto& written = value.members.emplace_back();
    written.member_id = member.id;
    written.group_instance_id = Borrow(member.instance_id);
    written.client_id = member.client_id;
    written.client_host = member.client_host;
    written.rebalance_timeout = member.rebalance_timeout_ms;
    written.session_timeout = member.session_timeout_ms;
    DOHLE_CHECK(group.protocol_name());
    if (const std::string* metadata = member.MetadataFor(*group.protocol_name())) {
      written.subscription = *metadata;
    }
    const auto assignment = assignments.find(member.id);
    if (assignment != assignments.end()) written.assignment = assignment->second;
  }
  return MakeRecord(GroupKey(group.id()), kafka::TryEncodeVersionPrefixed(value, kGroupValueVersion));
}

Record EmptyGroupRecord(const Group& group) {
  kafka::GroupMetadataValue value;
  value.protocol.reset();
  value.leader.reset();
  value.current_state_timestamp = group.state_timestamp_ms();
  return MakeRecord(GroupKey(group.id()), kafka::TryEncodeVersionPrefixed(value, kGroupValueVersion));
}

Record GroupTombstone(std::string_view group_id) { return MakeTombstone(GroupKey(group_id)); }

Record OffsetRecord(std::string_view group_id, std::string_view topic, int32_t partition,
                    const CommittedOffset& offset) {
  kafka::OffsetCommitValue value;
  value.offset = offset.offset;
  value.leader_epoch = offset.leader_epoch;
  value.metadata = offset.metadata;
  value.commit_timestamp = offset.commit_timestamp_ms;
  value.expire_timestamp = offset.expire_timestamp_ms;
  value.topic_id = offset.topic_id;
  const int16_t version =
      offset.expire_timestamp_ms == kNoExpiry ? kOffsetValueVersion : kOffsetValueVersionWithExpiry;
  return MakeRecord(OffsetKeyBytes(group_id, topic, partition),
                    kafka::TryEncodeVersionPrefixed(value, version));
}

Record OffsetTombstone(std::string_view group_id, std::string_view topic, int32_t partition) {
  return MakeTombstone(OffsetKeyBytes(group_id, topic, partition));
}

std::vector<Record> TombstonesOf(const Group& group) {
  std::vector<Record> tombstones;
  for (const std::string& key : group.other_record_keys) tombstones.push_back({key, std::nullopt});
  if (group.consumer() != nullptr) AppendGroupTombstones(*group.consumer(), &tombstones);
  if (group.type == GroupType::kClassic) tombstones.push_back(GroupTombstone(group.id()));
  SortTombstones(tombstones);
  return tombstones;
}

void SortTombstones(std::span<Record> tombstones) {
  std::ranges::stable_sort(tombstones, {}, [](const Record& record) {
    return std::ranges::find(kTombstoneOrder, kafka::CoordinatorRecordType(record.key));
  });
}

bool HasUnservedMembers(const Group& group, int64_t now_ms) {
  if (group.type != GroupType::kShare && group.type != GroupType::kStreams) return false;
  if (now_ms - group.state_timestamp_ms() >= kUnservedSessionTimeoutMs) return false;
  return std::ranges::any_of(group.other_record_keys, [](const std::string& key) {
    const int16_t type = kafka::CoordinatorRecordType(key);
    return type == kShareMemberRecordType || type == kStreamsMemberRecordType;
  });
}

std::optional<GroupType> GroupTypeOfRecord(int16_t record_type) {
  if ((record_type >= 3 && record_type <= 8) || record_type == 16) return GroupType::kConsumer;
  if (record_type >= 10 && record_type <= 15) return GroupType::kShare;
  if (record_type == 17 || (record_type >= 19 && record_type <= 23)) return GroupType::kStreams;
  return std::nullopt;
}

}  // namespace dohle::coordinator
