// The state of one member of a consumer group (KIP-848). The types are plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <algorithm>
#include "broker/coordinator/assignors/assignor.h"
#include "broker/coordinator/classic/classic_group.h"

namespace dohle::coordinator {

// The member epochs with a special meaning in a heartbeat.
inline constexpr int32_t kJoinEpoch = 0;
inline constexpr int32_t kLeaveEpoch = -1;
inline constexpr int32_t kStaticLeaveEpoch = -2;  // A static member leaves and keeps its partitions.

struct OwnedPartition {
  AssignedPartition id;
  int32_t epoch = 0;  // The member epoch at which the member received the partition (KIP-1251).

  friend bool operator==(const OwnedPartition&, const OwnedPartition&) = default;
};
using OwnedPartitions = std::vector<OwnedPartition>;  // Distinct and in ascending order of `id`.

// Returns the entry for `partition`, or null.
const OwnedPartition* FindOwned(const OwnedPartitions& owned, const AssignedPartition& partition);

// Returns the distinct partitions in a message's list of topics, in ascending order.
template <typename Topic>
AssignedPartitions FlattenPartitions(const std::vector<Topic>& topics) {
  AssignedPartitions all;
  for (const Topic& topic : topics) {
    for (const int32_t partition : topic.partitions) all.push_back({topic.topic_id, partition});
  }
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  return all;
}

// Adds `partition` to a message's list of topics. The partitions of one topic must be added consecutively.
template <typename Topic>
void ListPartition(const AssignedPartition& partition, std::vector<Topic>& topics) {
  if (topics.empty() || topics.back().topic_id != partition.topic)
    topics.emplace_back().topic_id = partition.topic;
  topics.back().partitions.push_back(partition.partition);
}

// The additional metadata of a member that uses JoinGroup and SyncGroup inside a consumer group.
struct ClassicMemberMetadata {
  int32_t session_timeout_ms = 0;
  std::vector<MemberProtocol> protocols;  // In the member's order of preference. The names are distinct.

  friend bool operator==(const ClassicMemberMetadata&, const ClassicMemberMetadata&) = default;
};

// The content of a ConsumerGroupMemberMetadataValue (record type 5).
struct ConsumerMemberMetadata {
  std::optional<std::string> instance_id;  // Set only for static members.
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  std::vector<std::string> topics;  // The subscribed names, distinct and in ascending order.
  std::string regex;                // Empty if the member has no regular expression.
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor;
  std::optional<ClassicMemberMetadata> classic;

  friend bool operator==(const ConsumerMemberMetadata&, const ConsumerMemberMetadata&) = default;
};

// The numbers are those of the record. The replay maps all other numbers to kUnknown.
enum class ReconciliationState : int8_t {
  kStable = 0,
  kUnrevokedPartitions = 1,   // The member must confirm that it has given up `revoking`.
  kUnreleasedPartitions = 2,  // Other members still own a part of the member's target.
  kUnknown = 127,
};

// The content of a ConsumerGroupCurrentMemberAssignmentValue (record type 8).
struct CurrentAssignment {
  int32_t epoch = 0;
  int32_t previous_epoch = -1;
  ReconciliationState state = ReconciliationState::kStable;
  OwnedPartitions assigned;
  OwnedPartitions revoking;  // The member still owns these partitions, but must give them up.

  friend bool operator==(const CurrentAssignment&, const CurrentAssignment&) = default;
};

// The state of a member that is neither written to the log nor reverted.
struct MemberSession {
  TimerId session_timer = kNoTimer;
  TimerId rebalance_timer = kNoTimer;
  env::MonotonicTime expires_at;
  env::MonotonicTime heartbeat_due;   // The time at which the next heartbeat is expected.
  env::MonotonicTime revoking_since;  // The start of the current revocation.
  // If this is set, the member has not reported its latest assignment, and gets it again after this time.
  std::optional<env::MonotonicTime> repeat_assignment_at;
  std::optional<size_t> reported_hash;  // The hash of the partitions that the member has reported last.
  bool offered_again = false;   // The member was sent its revoked partitions, and has not reported any since.
  int32_t confirmed_epoch = 0;  // The last epoch that the member has used while it was the current one.
  bool awaits_target = false;   // The member has made a change that the target does not reflect yet.
};

struct ConsumerMember {
  std::string id;
  ConsumerMemberMetadata metadata;
  CurrentAssignment current;
  AssignedPartitions target;  // The content of a ConsumerGroupTargetAssignmentMemberValue (record type 7).
  // ConsumerGroup hands out only constant members, so that the fields above change only through its setters.
  mutable MemberSession session;

  bool is_classic() const { return metadata.classic.has_value(); }
};

// Estimates the memory of a member without its partitions, including the copies in indexes and timers.
size_t ConsumerMemberBytes(size_t group_id_size, size_t member_id_size,
                           const ConsumerMemberMetadata& metadata);

}  // namespace dohle::coordinator
