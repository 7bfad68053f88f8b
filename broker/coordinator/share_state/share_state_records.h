// The records of __share_group_state, and their effect on the state of a share partition (KIP-932). Both equal those
// of Apache Kafka 4.4.0, so a coordinator can move between the two programs. Only ShareState::log_epoch is an
// extension, in a tagged field that Apache Kafka skips. The functions are pure.
//
// A snapshot holds the whole state, and a tombstone removes it. An update holds only the changed batches. The topic
// is not compacted. Instead, its coordinator removes the records before the oldest snapshot that is still needed.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/runtime/effects.h"
#include "broker/share/persister/share_persister.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

struct ShareStateRecord {
  enum class Type : uint8_t { kSnapshot, kUpdate, kTombstone };

  Type type = Type::kTombstone;
  int32_t snapshot_epoch = 0;  // It grows with each snapshot, and an update repeats that of its snapshot.
  share::ShareState state;     // An update has no state epoch.
  // Only a snapshot has these times. They differ if it was written only because the previous one was old.
  int64_t create_ms = 0;
  int64_t write_ms = 0;

  friend bool operator==(const ShareStateRecord&, const ShareStateRecord&) = default;
};

// The state that results from the records of one share partition.
struct StoredShareState {
  ShareStateRecord snapshot;  // The last snapshot, into which the later updates have been merged.
  int32_t updates = 0;        // The number of those updates.
  // The fences. They can exceed the epochs of the state, because an initialisation resets its leader epoch to 0.
  int32_t highest_state_epoch = -1;
  LeaderEpoch highest_leader_epoch = kNoLeaderEpoch;
};

// Returns the state after `record`, or nullopt after a tombstone. An update without an earlier state creates one.
// That is normal at the start of a pruned log, where a snapshot or a tombstone follows.
std::optional<StoredShareState> ApplyShareRecord(std::optional<StoredShareState> stored,
                                                 const ShareStateRecord& record);

// Sets Record::encoding_failed if the group id is too long.
Record EncodeShareRecord(const share::SharePartitionKey& key, const ShareStateRecord& record);
// These functions return an error for malformed bytes and for an unknown type or version. The second one requires a
// key that the first one has accepted.
StatusOr<share::SharePartitionKey> DecodeShareKey(std::string_view key);
StatusOr<ShareStateRecord> DecodeShareValue(std::string_view key, std::optional<std::string_view> value);

// These functions convert state batches to and from the generated type of any record, request or response.
template <typename Generated>
void ToGeneratedBatches(const std::vector<share::StateBatch>& batches, std::vector<Generated>* generated) {
  generated->reserve(batches.size());
  for (const share::StateBatch& batch : batches) {
    generated->push_back({batch.first_offset.value(), batch.last_offset.value(),
                          static_cast<int8_t>(batch.state), batch.delivery_count});
  }
}
template <typename Generated>
std::vector<share::StateBatch> FromGeneratedBatches(const std::vector<Generated>& generated) {
  std::vector<share::StateBatch> batches;
  batches.reserve(generated.size());
  for (const Generated& batch : generated) {
    batches.push_back({Offset(batch.first_offset), Offset(batch.last_offset),
                       static_cast<share::DeliveryState>(batch.delivery_state), batch.delivery_count});
  }
  return batches;
}

// Copies those fields of a state that `message` has. It is a record's value, or a partition of a request or response.
template <typename Message>
void CopyStateTo(const share::ShareState& state, Message* message) {
  if constexpr (requires { message->state_epoch; }) message->state_epoch = state.state_epoch;
  if constexpr (requires { message->leader_epoch; }) message->leader_epoch = state.leader_epoch.value();
  if constexpr (requires { message->start_offset; }) message->start_offset = state.start_offset.value();
  if constexpr (requires { message->delivery_complete_count; })
    message->delivery_complete_count = state.delivery_complete_count;
  if constexpr (requires { message->state_batches; })
    ToGeneratedBatches(state.batches, &message->state_batches);
  if constexpr (requires { message->log_epoch; }) message->log_epoch = state.log_epoch.value();
  if constexpr (requires { message->address_hash; }) message->address_hash = state.address_hash;
}
// The reverse of CopyStateTo(). The fields that `message` lacks keep their defaults.
template <typename Message>
share::ShareState StateIn(const Message& message) {
  share::ShareState state;
  if constexpr (requires { message.state_epoch; }) state.state_epoch = message.state_epoch;
  if constexpr (requires { message.leader_epoch; }) state.leader_epoch = LeaderEpoch(message.leader_epoch);
  if constexpr (requires { message.start_offset; }) state.start_offset = Offset(message.start_offset);
  if constexpr (requires { message.delivery_complete_count; })
    state.delivery_complete_count = message.delivery_complete_count;
  if constexpr (requires { message.state_batches; })
    state.batches = FromGeneratedBatches(message.state_batches);
  if constexpr (requires { message.log_epoch; }) state.log_epoch = LeaderEpoch(message.log_epoch);
  if constexpr (requires { message.address_hash; }) state.address_hash = message.address_hash;
  return state;
}

}  // namespace dohle::coordinator
