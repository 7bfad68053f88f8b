// Moves one member of a group towards its target (KIP-848), like Kafka's CurrentAssignmentBuilder. A member first
// gives up the units that are not in its target. It then moves to the epoch of the target, and receives each new unit
// as soon as no other member blocks it. The functions are pure.
//
// A task changes between the roles standby and active in one step, so that Kafka Streams can keep its state open.
//
// Two members never own an exclusive unit at the same time, for these reasons:
// - A member owns a unit from the moment that it is assigned, even if the response is lost.
// - The ownership ends only when the member reports a list without the unit, leaves, or is removed. A removed member
//   may still be running, but its commits are refused.
// - The release precedes the next owner's record in the log, and that owner's response waits for its record.
//   A failed write or a new coordinator can therefore lose the release only if no client knows of the new
//   owner.
#pragma once

#include <algorithm>
#include <optional>

#include "broker/coordinator/membership/member_group.h"
#include "lib/base/rule.h"

namespace dohle::coordinator {

template <typename Unit>
struct MemberReport {
  // The units that the member reports as owned, in ascending order. Null means "unchanged", which never confirms a
  // revocation.
  const std::vector<Unit>* owned = nullptr;
  bool subscription_changed = false;
  // The epoch in the member's request, if that is older than its current epoch.
  std::optional<int32_t> older_epoch;

  // Returns whether the member may still use one of the units that `assignment` revokes.
  bool MayOwnRevoked(const MemberAssignment<Unit>& assignment) const {
    return std::ranges::any_of(assignment.revoking, [&](const OwnedUnit<Unit>& unit) {
      if (owned == nullptr || std::ranges::binary_search(*owned, unit.id)) return true;
      // The member has missed the response that made its standby active.
      const std::optional<Unit> standby = StandbyOf(unit.id);
      return standby && std::ranges::binary_search(*owned, *standby) &&
             FindOwned(assignment.assigned, *standby) == nullptr;
    });
  }
};

namespace internal {

// Adds the units that the member may no longer own to a revocation that is in progress.
template <typename G>
G::Assignment ExtendRevocation(const G& group, const typename G::Member& member) {
  typename G::UnitFilter filter(group, member);
  typename G::Assignment next = member.current;
  next.assigned.clear();
  for (const auto& owned : member.current.assigned)
    (filter.Includes(owned.id) ? next.assigned : next.revoking).push_back(owned);
  std::ranges::sort(next.revoking, {}, &OwnedUnit<typename G::Unit>::id);
  return next;
}

template <typename G>
G::Assignment StepTowardsTarget(const G& group, const typename G::Member& member,
                                const MemberReport<typename G::Unit>& report) {
  const auto& current = member.current;
  typename G::UnitFilter filter(group, member);
  typename G::Assignment next{.epoch = current.epoch, .previous_epoch = current.previous_epoch};
  const auto is_wanted = [&member](const auto& unit) {
    return std::ranges::binary_search(member.target, unit);
  };
  for (const auto& owned : current.assigned) {
    const auto active = ActiveOf(owned.id);
    const bool kept = filter.Includes(owned.id) && (is_wanted(owned.id) || (active && is_wanted(*active)));
    (kept ? next.assigned : next.revoking).push_back(owned);
  }
  const size_t kept_count = next.assigned.size();
  for (const auto& owned : next.revoking) {
    const auto standby = StandbyOf(owned.id);
    if (standby && is_wanted(*standby) && current.Find(*standby) == nullptr &&
        group.BlockerOf(member, *standby) == nullptr) {
      next.assigned.push_back({*standby, current.epoch});
    }
  }
  if (next.assigned.size() > kept_count)
    std::ranges::sort(next.assigned, {}, &OwnedUnit<typename G::Unit>::id);
  if (report.MayOwnRevoked(next)) {
    // The epoch stays the same, so that the member can still commit the offsets of these units.
    next.state = ReconciliationState::kUnrevokedPartitions;
    return next;
  }
  // The member has confirmed that it uses none of these units, so other members may now receive them.
  next.revoking.clear();
  next.epoch = group.assignment_epoch();
  // The previous epoch is the one that the member knows, even if several responses in a row were lost.
  if (next.epoch != current.epoch) next.previous_epoch = report.older_epoch.value_or(current.epoch);
  std::vector<OwnedUnit<typename G::Unit>> granted;
  for (const auto& unit : member.target) {
    if (!filter.Includes(unit) || FindOwned(next.assigned, unit) != nullptr) continue;
    if (group.BlockerOf(member, unit) == nullptr || !DOHLE_RULE(wait_for_revocation)) {
      granted.push_back({unit, next.epoch});
    } else {
      next.state = ReconciliationState::kUnreleasedPartitions;
    }
  }
  std::erase_if(next.assigned, [&granted](const auto& owned) {
    const auto active = ActiveOf(owned.id);
    return active && FindOwned(granted, *active) != nullptr;
  });
  next.assigned.insert(next.assigned.end(), granted.begin(), granted.end());
  std::ranges::sort(next.assigned, {}, &OwnedUnit<typename G::Unit>::id);
  return next;
}

}  // namespace internal

// Returns the next state of `member`, or nullopt if it stays the same. The cached topics of `group` must be up to
// date. For a member that has reached its target, the function takes constant time.
template <typename G>
std::optional<typename G::Assignment> Reconcile(const G& group, const typename G::Member& member,
                                                const MemberReport<typename G::Unit>& report) {
  const auto& current = member.current;
  DOHLE_CHECK(group.cache.topics_version.has_value());
  const bool revoking = report.MayOwnRevoked(current);
  const bool at_target =
      current.state == ReconciliationState::kStable && current.epoch == group.assignment_epoch();
  if ((revoking || at_target) && !report.subscription_changed) return std::nullopt;
  typename G::Assignment next = revoking ? internal::ExtendRevocation(group, member)
                                         : internal::StepTowardsTarget(group, member, report);
  if (next == current) return std::nullopt;
  // A member that is revoking units gets no new epoch, and no new unit except for their standbys.
  for (const auto& owned : next.revoking) DOHLE_CHECK(FindOwned(next.assigned, owned.id) == nullptr);
  DOHLE_CHECK(next.revoking.empty() || next.epoch == current.epoch);
  DOHLE_CHECK(next.revoking.empty() || next.assigned.size() <= current.assigned.size());
  return next;
}

}  // namespace dohle::coordinator
