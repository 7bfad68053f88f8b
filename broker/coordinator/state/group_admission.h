// Decides whether the groups of one shard may grow. An operation calls Reserve() before it adds state to a
// group, and Settle() after it has changed the group. State that is loaded from the log is only settled, so
// it is always accepted.
//
// The class is part of a shard's state machine and is not thread-safe.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "broker/coordinator/state/group.h"
#include "broker/coordinator/state/group_budget.h"
#include "broker/coordinator/state/group_config.h"
#include "broker/coordinator/state/offset_store.h"
#include "lib/env/clock.h"

namespace dohle::coordinator {

// The memory that a request is about to add to a group.
struct GroupGrowth {
  std::string_view address;  // The client that is charged. Empty if the client is unknown.
  size_t member_bytes = 0;
  // The error for a growth that would exceed the limit of the group itself. A retry does not help then.
  ErrorCode group_full_error = ErrorCode::kGroupMaxSizeReached;
  size_t offset_bytes = 0;
  // True for the start offsets that the broker stores for a group before a topic grows. The group's members
  // did not ask for them, so they must leave room for the members' own requests: they may fill only half of
  // the group's limit for offsets, have the lowest BudgetPriority, and cannot use up the reservation's
  // headroom.
  bool unsolicited = false;
};

class GroupAdmission {
 public:
  // `config` and `offsets` must outlive this object, and this object must outlive the groups.
  GroupAdmission(const GroupConfig& config, const OffsetStore& offsets, std::shared_ptr<GroupBudget> budget)
      : config_(config), offsets_(offsets), budget_(std::move(budget)) {}

  // Reserves memory for `growth`. A group that has no reservation yet counts as a new group, and its own
  // memory is reserved as well. For all other groups a growth of zero bytes is always admitted.
  // Returns kNone, `growth.group_full_error`, or COORDINATOR_NOT_AVAILABLE if the client's address or the
  // broker would exceed its limit.
  ErrorCode Reserve(Group& group, const GroupGrowth& growth);

  // Adapts the group's reservation to the memory that it uses now. Takes constant time in most cases.
  void Settle(Group& group) { group.reservation.Settle(*budget_, UsedBytes(group)); }

  // Counts a refused request in the metrics, and logs a warning at most once a minute. `error` is the result
  // of Reserve(), and is returned. Does nothing if it is kNone.
  ErrorCode Report(ErrorCode error, std::string_view group_id, std::string_view address,
                   env::MonotonicTime now);

 private:
  size_t UsedBytes(const Group& group) const;

  const GroupConfig& config_;
  const OffsetStore& offsets_;
  const std::shared_ptr<GroupBudget> budget_;
  env::MonotonicTime next_warning_;
};

}  // namespace dohle::coordinator
