#include "broker/coordinator/state/group_records.h"

#include <utility>

#include "lib/base/status.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/legacy_offset_commit_key.h"
#include "lib/kafka/messages/legacy_offset_commit_value.h"
#include "lib/kafka/messages/offset_commit_key.h"
#include "lib/kafka/messages/offset_commit_value.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kOffsetValueVersion = 4;
constexpr int16_t kOffsetValueVersionWithExpiry = 1;  // Only this version has an expiry time.

StatusOr<std::string> OffsetKeyBytes(std::string_view group_id, std::string_view topic, int32_t partition) {
  kafka::OffsetCommitKey key;
  key.group = group_id;
  key.topic = topic;
  key.partition = partition;
  return kafka::TryEncodeCoordinatorKey(key);
}

template <typename Key, typename Value>
StatusOr<DecodedOffset> DecodeOffsetAs(Offset offset, std::string_view key_bytes,
                                       std::optional<std::string_view> value_bytes) {
  Key key;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(key_bytes, &key));
  DecodedOffset record{{std::string(key.group.view()), std::string(key.topic.view()), key.partition},
                       std::nullopt};
  if (!value_bytes) return record;
  Value value;
  if (const Status decoded = kafka::DecodeVersionPrefixed(*value_bytes, &value); !decoded.ok())
    return MakeStatus(decoded.code(), "group {:.256}: {}", record.key.group, Message(decoded));
  CommittedOffset& committed = record.value.emplace();
  committed.offset = value.offset;
  committed.metadata = value.metadata.view();
  committed.commit_timestamp_ms = value.commit_timestamp;
  committed.record_offset = offset.value();
  if constexpr (std::is_same_v<Value, kafka::OffsetCommitValue>) {
    committed.leader_epoch = value.leader_epoch;
    committed.expire_timestamp_ms = value.expire_timestamp;
    committed.topic_id = value.topic_id;
    committed.imported = value.imported;
  }
  return record;
}

}  // namespace

// The keys of all record types start with the group ID, encoded as a non-flexible string.
StatusOr<std::string_view> GroupIdInKey(std::string_view key) {
  kafka::Reader reader(key);
  reader.Int16();
  const std::string_view group_id = reader.String(/*flexible=*/false).view();
  DOHLE_RETURN_IF_ERROR(reader.status());
  return group_id;
}

bool IsOffsetRecord(std::string_view key) {
  const int16_t type = kafka::CoordinatorRecordType(key);
  return type == kafka::OffsetCommitKey::kCoordinatorRecordType ||
         type == kafka::LegacyOffsetCommitKey::kCoordinatorRecordType;
}

StatusOr<DecodedOffset> DecodeOffsetRecord(Offset offset, std::string_view key,
                                           std::optional<std::string_view> value) {
  if (kafka::CoordinatorRecordType(key) == kafka::OffsetCommitKey::kCoordinatorRecordType)
    return DecodeOffsetAs<kafka::OffsetCommitKey, kafka::OffsetCommitValue>(offset, key, value);
  return DecodeOffsetAs<kafka::LegacyOffsetCommitKey, kafka::LegacyOffsetCommitValue>(offset, key, value);
}

Record MakeTombstone(StatusOr<std::string> key) {
  if (!key.ok()) return {"", std::nullopt, /*encoding_failed=*/true};
  return {*std::move(key), std::nullopt};
}

Record MakeRecord(StatusOr<std::string> key, StatusOr<std::string> value) {
  if (!key.ok() || !value.ok()) return {"", std::nullopt, /*encoding_failed=*/true};
  return {*std::move(key), *std::move(value)};
}

Record OffsetRecord(std::string_view group_id, std::string_view topic, int32_t partition,
                    const CommittedOffset& offset) {
  kafka::OffsetCommitValue value;
  value.offset = offset.offset;
  value.leader_epoch = offset.leader_epoch;
  value.metadata = offset.metadata;
  value.commit_timestamp = offset.commit_timestamp_ms;
  value.expire_timestamp = offset.expire_timestamp_ms;
  value.topic_id = offset.topic_id;
  value.imported = offset.imported;
  const int16_t version =
      offset.expire_timestamp_ms == kNoExpiry ? kOffsetValueVersion : kOffsetValueVersionWithExpiry;
  return MakeRecord(OffsetKeyBytes(group_id, topic, partition),
                    kafka::TryEncodeVersionPrefixed(value, version));
}

Record OffsetTombstone(std::string_view group_id, std::string_view topic, int32_t partition) {
  return MakeTombstone(OffsetKeyBytes(group_id, topic, partition));
}

}  // namespace dohle::coordinator
