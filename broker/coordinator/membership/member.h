// The state of one member of a consumer group (KIP-848), a share group (KIP-932) or a streams group (KIP-1071). The
// types are plain values.
//
// A unit is the thing that a group assigns to its members, which is a partition or a task. Its type must be ordered
// and hashable.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/state/timer_queue.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

// The member epochs with a special meaning in a heartbeat.
inline constexpr int32_t kJoinEpoch = 0;
inline constexpr int32_t kLeaveEpoch = -1;
inline constexpr int32_t kStaticLeaveEpoch = -2;  // A static member leaves and keeps its units.

// An error for a client, with the explanation that the response carries.
struct MemberError {
  kafka::ErrorCode code = kafka::ErrorCode::kNone;
  std::string message;
};

template <typename Unit>
struct OwnedUnit {
  Unit id;
  int32_t epoch = 0;  // The member epoch at which the member received the unit (KIP-1251).

  friend bool operator==(const OwnedUnit&, const OwnedUnit&) = default;
};

// Returns the entry for `unit`, or null. `owned` must be in ascending order of `id`.
template <typename Unit>
const OwnedUnit<Unit>* FindOwned(const std::vector<OwnedUnit<Unit>>& owned, const Unit& unit) {
  const auto found = std::ranges::lower_bound(owned, unit, {}, &OwnedUnit<Unit>::id);
  return found != owned.end() && found->id == unit ? &*found : nullptr;
}

// A member can have a task of a streams group either as the active task or as a standby. That kind overloads these
// functions, which return the same task in the other role. They return nullopt for any other unit.
template <typename Unit>
std::optional<Unit> StandbyOf(const Unit& /*active*/) {
  return std::nullopt;
}
template <typename Unit>
std::optional<Unit> ActiveOf(const Unit& /*standby*/) {
  return std::nullopt;
}

// The numbers are those in the records of consumer groups and share groups.
enum class ReconciliationState : int8_t {
  kStable = 0,
  kUnrevokedPartitions = 1,   // The member must confirm that it has given up `revoking`.
  kUnreleasedPartitions = 2,  // Other members still own a part of the member's target.
  kUnknown = 127,             // The record has a number that this broker does not know.
};

// The progress of a member towards its target. Both lists are distinct and in ascending order of `id`, and they
// are disjoint.
template <typename Unit>
struct MemberAssignment {
  int32_t epoch = 0;
  int32_t previous_epoch = -1;
  ReconciliationState state = ReconciliationState::kStable;
  std::vector<OwnedUnit<Unit>> assigned;
  std::vector<OwnedUnit<Unit>> revoking;  // The member still owns these units, but must give them up.

  // Returns the entry for `unit` in either list, or null.
  const OwnedUnit<Unit>* Find(const Unit& unit) const {
    const OwnedUnit<Unit>* owned = FindOwned(assigned, unit);
    return owned != nullptr ? owned : FindOwned(revoking, unit);
  }

  friend bool operator==(const MemberAssignment&, const MemberAssignment&) = default;
};

// The state of a member that is neither written to the log nor reverted.
struct MemberSession {
  static constexpr uint8_t kMaxUnconfirmedRepeats = 3;

  TimerId session_timer = kNoTimer;
  TimerId rebalance_timer = kNoTimer;
  env::MonotonicTime expires_at;
  env::MonotonicTime heartbeat_due;   // The time at which the next heartbeat is expected.
  env::MonotonicTime revoking_since;  // The start of the current revocation.
  // If this is set, the member has not reported its latest assignment, and gets it again after this time.
  std::optional<env::MonotonicTime> repeat_assignment_at;
  // The hash of the units that the member has reported last. It is empty until the member joins or reports at this
  // coordinator.
  std::optional<size_t> reported_hash;
  // The number of times that the assignment was repeated only because `reported_hash` was empty. It exceeds the
  // maximum once the member has been asked for a report.
  uint8_t unconfirmed_repeats = 0;
  bool offered_again = false;   // The member was sent its revoked units, and has not reported any since.
  int32_t confirmed_epoch = 0;  // The last epoch that the member has used while it was the current one.
  bool awaits_target = false;   // The member has made a change that the target does not reflect yet.
};

// `MetadataType` is the content of the kind's member record. It must be comparable for equality, and must have the
// fields `client_id` and `rebalance_timeout_ms`. If it has a field `topics`, which lists distinct names in ascending
// order, the group subscribes to those. A kind may derive its own type from this one.
template <typename MetadataType, typename UnitType>
struct BasicMember {
  using Metadata = MetadataType;
  using Unit = UnitType;
  using Units = std::vector<Unit>;  // Distinct and in ascending order.
  using Assignment = MemberAssignment<Unit>;

  std::string id;
  Metadata metadata;
  Assignment current;
  Units target;
  // A group hands out only constant members, so that the fields above change only through its setters.
  mutable MemberSession session;

  // Returns whether the member uses JoinGroup and SyncGroup. Only consumer groups can have such members.
  bool is_classic() const {
    if constexpr (requires { metadata.classic; }) return metadata.classic.has_value();
    return false;
  }
};

// Estimates the memory of a member without its metadata and its units. Its two timers each hold both IDs.
inline size_t BareMemberBytes(size_t group_id_size, size_t member_id_size) {
  return 1536 + 2 * group_id_size + 4 * member_id_size;
}

// Estimates the memory of a list of names.
inline size_t NameListBytes(const std::vector<std::string>& names) {
  size_t bytes = 0;
  for (const std::string& name : names) bytes += 48 + name.size();
  return bytes;
}

}  // namespace dohle::coordinator
