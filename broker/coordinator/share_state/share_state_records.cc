#include "broker/coordinator/share_state/share_state_records.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "broker/coordinator/state/group_records.h"
#include "broker/share/persister/state_merge.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/share_snapshot_key.h"
#include "lib/kafka/messages/share_snapshot_value.h"
#include "lib/kafka/messages/share_update_key.h"
#include "lib/kafka/messages/share_update_value.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kShareValueVersion = 0;

bool IsShareUpdate(std::string_view key) {
  return kafka::CoordinatorRecordType(key) == kafka::ShareUpdateKey::kCoordinatorRecordType;
}

template <typename Key>
StatusOr<std::string> EncodeShareKeyAs(const share::SharePartitionKey& key) {
  Key encoded;
  encoded.group_id = std::string_view(key.group_id);
  encoded.topic_id = key.topic_id;
  encoded.partition = key.partition.value();
  return kafka::TryEncodeCoordinatorKey(encoded);
}

template <typename Key>
StatusOr<share::SharePartitionKey> DecodeShareKeyAs(std::string_view bytes) {
  Key key;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(bytes, &key));
  return share::SharePartitionKey{std::string(key.group_id.view()), key.topic_id,
                                  PartitionIndex(key.partition)};
}

}  // namespace

std::optional<StoredShareState> ApplyShareRecord(std::optional<StoredShareState> stored,
                                                 const ShareStateRecord& record) {
  if (record.type == ShareStateRecord::Type::kTombstone) return std::nullopt;
  if (!stored) stored.emplace().snapshot = {ShareStateRecord::Type::kSnapshot, record.snapshot_epoch};
  stored->highest_leader_epoch = std::max(stored->highest_leader_epoch, record.state.leader_epoch);
  if (record.type == ShareStateRecord::Type::kUpdate) {
    share::ApplyUpdate(record.state, &stored->snapshot.state);
    if (stored->updates < std::numeric_limits<int32_t>::max()) ++stored->updates;
    return stored;
  }
  stored->highest_state_epoch = std::max(stored->highest_state_epoch, record.state.state_epoch);
  stored->updates = 0;
  stored->snapshot = record;
  share::ShareState& state = stored->snapshot.state;
  state.batches = share::MergeBatches(std::move(state.batches), state.start_offset);
  return stored;
}

Record EncodeShareRecord(const share::SharePartitionKey& key, const ShareStateRecord& record) {
  if (record.type == ShareStateRecord::Type::kTombstone)
    return MakeTombstone(EncodeShareKeyAs<kafka::ShareSnapshotKey>(key));
  if (record.type == ShareStateRecord::Type::kUpdate) {
    kafka::ShareUpdateValue value;
    value.snapshot_epoch = record.snapshot_epoch;
    CopyStateTo(record.state, &value);
    return MakeRecord(EncodeShareKeyAs<kafka::ShareUpdateKey>(key),
                      kafka::TryEncodeVersionPrefixed(value, kShareValueVersion));
  }
  kafka::ShareSnapshotValue value;
  value.snapshot_epoch = record.snapshot_epoch;
  value.create_timestamp = record.create_ms;
  value.write_timestamp = record.write_ms;
  CopyStateTo(record.state, &value);
  return MakeRecord(EncodeShareKeyAs<kafka::ShareSnapshotKey>(key),
                    kafka::TryEncodeVersionPrefixed(value, kShareValueVersion));
}

StatusOr<share::SharePartitionKey> DecodeShareKey(std::string_view key) {
  return IsShareUpdate(key) ? DecodeShareKeyAs<kafka::ShareUpdateKey>(key)
                            : DecodeShareKeyAs<kafka::ShareSnapshotKey>(key);
}

StatusOr<ShareStateRecord> DecodeShareValue(std::string_view key, std::optional<std::string_view> value) {
  if (IsShareUpdate(key)) {
    if (!value) return DataLossError("the update has no value");
    kafka::ShareUpdateValue update;
    DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(*value, &update));
    return ShareStateRecord{ShareStateRecord::Type::kUpdate, update.snapshot_epoch, StateIn(update)};
  }
  if (!value) return ShareStateRecord();
  kafka::ShareSnapshotValue snapshot;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(*value, &snapshot));
  return ShareStateRecord{ShareStateRecord::Type::kSnapshot, snapshot.snapshot_epoch, StateIn(snapshot),
                          snapshot.create_timestamp, snapshot.write_timestamp};
}

}  // namespace dohle::coordinator
