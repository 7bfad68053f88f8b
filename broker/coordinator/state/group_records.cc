#include "broker/coordinator/state/group_records.h"

#include <utility>

#include "lib/base/status.h"
#include "lib/kafka/codec.h"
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

}  // namespace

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
  const int16_t version =
      offset.expire_timestamp_ms == kNoExpiry ? kOffsetValueVersion : kOffsetValueVersionWithExpiry;
  return MakeRecord(OffsetKeyBytes(group_id, topic, partition),
                    kafka::TryEncodeVersionPrefixed(value, version));
}

Record OffsetTombstone(std::string_view group_id, std::string_view topic, int32_t partition) {
  return MakeTombstone(OffsetKeyBytes(group_id, topic, partition));
}

}  // namespace dohle::coordinator
