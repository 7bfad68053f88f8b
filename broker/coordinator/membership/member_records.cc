#include "broker/coordinator/membership/member_records.h"

#include <algorithm>

#include "lib/kafka/messages/consumer_group_member_metadata_key.h"
#include "lib/kafka/messages/consumer_group_metadata_key.h"
#include "lib/kafka/messages/consumer_group_target_assignment_metadata_value.h"

namespace dohle::coordinator {

StatusOr<std::string> EncodeGroupRecordKey(const GroupRecordKey& key) {
  // All keys have one of these two layouts, and differ only in the type at their start.
  StatusOr<std::string> bytes =
      key.name
          ? kafka::TryEncodeCoordinatorKey(kafka::ConsumerGroupMemberMetadataKey{key.group_id, *key.name})
          : kafka::TryEncodeCoordinatorKey(kafka::ConsumerGroupMetadataKey{key.group_id});
  if (!bytes.ok()) return bytes;
  (*bytes)[0] = static_cast<char>(key.type >> 8);
  (*bytes)[1] = static_cast<char>(key.type);
  return bytes;
}

StatusOr<GroupRecordKey> DecodeGroupRecordKey(std::string_view bytes) {
  kafka::Reader reader(bytes);
  GroupRecordKey key;
  key.type = reader.Int16();
  key.group_id = reader.String(/*flexible=*/false).view();
  if (!reader.empty()) key.name = reader.String(/*flexible=*/false).view();
  if (!reader.empty()) reader.Fail("trailing bytes after the end of the key");
  DOHLE_RETURN_IF_ERROR(reader.status());
  return key;
}

Record TargetEpochRecord(const MemberRecordTypes& types, std::string_view group_id,
                         const TargetEpoch& target) {
  return KeyedRecord({types.target_epoch, group_id},
                     kafka::ConsumerGroupTargetAssignmentMetadataValue{target.epoch, target.timestamp_ms});
}

StatusOr<TargetEpoch> DecodeTargetEpochRecord(std::string_view value) {
  kafka::ConsumerGroupTargetAssignmentMetadataValue written;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &written));
  return TargetEpoch{written.assignment_epoch, written.assignment_timestamp};
}

void AppendMemberTombstones(const MemberRecordTypes& types, std::string_view group_id,
                            std::string_view member_id, std::vector<Record>* records) {
  for (const int16_t type : {types.current, types.target, types.member})
    records->push_back(KeyedTombstone({type, group_id, member_id}));
}

std::vector<std::string> SortedTopicNames(const std::vector<kafka::Text>& names) {
  std::vector<std::string_view> views;
  views.reserve(names.size());
  for (const kafka::Text& name : names) views.push_back(name.view());
  std::ranges::sort(views);
  return std::vector<std::string>(views.begin(), std::unique(views.begin(), views.end()));
}

}  // namespace dohle::coordinator
