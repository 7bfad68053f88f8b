// Implements the static members (KIP-345) of consumer groups and streams groups. Such a member has an instance ID.
// When it stops, it keeps its units until its session ends, and its successor takes them over without a rebalance.
//
// G is the kind's MemberGroup. The functions are part of a shard's state machine and perform no I/O.
#pragma once

#include <string_view>
#include <utility>

#include "broker/coordinator/membership/epoch_kind.h"
#include "broker/coordinator/membership/group_writer.h"
#include "fmt/format.h"

namespace dohle::coordinator {

// Returns the member that has sent a heartbeat other than a join. Otherwise returns null and sets `error`.
template <typename G, typename Request>
const G::Member* FindSender(const G& group, const Request& request, MemberError* error) {
  const std::string_view member_id = request.member_id;
  if (!request.instance_id) {
    if (const auto* member = group.FindMember(member_id)) return member;
    *error = NoSuchMemberError(group.id(), member_id);
    return nullptr;
  }
  const std::string_view instance_id = *request.instance_id;
  const auto* member = group.FindStaticMember(instance_id);
  if (member == nullptr) {
    *error = {ErrorCode::kUnknownMemberId, fmt::format("Instance id {:.256} is unknown.", instance_id)};
  } else if (member->id != member_id) {
    *error = {ErrorCode::kFencedInstanceId,
              fmt::format("Static member {:.256} with instance id {:.256} was fenced by member {:.256}.",
                          member_id, instance_id, member->id)};
    return nullptr;
  }
  return member;
}

// Returns the error for a member that joins with the instance ID of `holder`, which has not left.
template <typename Member>
MemberError UnreleasedInstanceError(std::string_view member_id, const Member& holder) {
  DOHLE_CHECK(holder.metadata.instance_id.has_value());
  return {ErrorCode::kUnreleasedInstanceId,
          fmt::format("Static member {:.256} with instance id {:.256} cannot join the group because the "
                      "instance id is owned by {:.256} member.",
                      member_id, *holder.metadata.instance_id, holder.id)};
}

// Records that the static `member` has left with kStaticLeaveEpoch, and appends the record.
template <typename G>
void SuspendStaticMember(ShardCore& core, G& group, const typename G::Member& member) {
  DOHLE_CHECK(member.metadata.instance_id.has_value());
  typename G::Assignment away = member.current;
  away.epoch = kStaticLeaveEpoch;
  away.revoking.clear();
  if (away.state == ReconciliationState::kUnrevokedPartitions) away.state = ReconciliationState::kStable;
  // The successor starts at the epoch 0, and must be able to commit the offsets of these units.
  for (auto& owned : away.assigned) owned.epoch = kJoinEpoch;
  GroupWriter<G> writer(core, group);
  if (away != member.current) writer.SetCurrent(member, std::move(away));
  writer.Append();
  core.timers.Cancel(std::exchange(member.session.rebalance_timer, kNoTimer));
}

// Gives the metadata, the target and the units of `previous` to a member with `member_id` and the epoch 0. No other
// member may have that ID. `previous` is invalid afterwards.
template <typename G>
const G::Member& ReplaceStaticMember(GroupWriter<G>& writer, const typename G::Member& previous,
                                     std::string_view member_id, env::MonotonicTime now) {
  DOHLE_CHECK(previous.metadata.instance_id && writer.group().FindMember(member_id) == nullptr);
  // The removal and the successor are in one write, so no other member can see the units without an owner.
  typename G::Member copy = previous;
  writer.RemoveMember(previous);
  const auto& member = writer.SetMetadata(member_id, std::move(copy.metadata));
  writer.SetTarget(member, std::move(copy.target));
  copy.current.epoch = kJoinEpoch;
  copy.current.previous_epoch = kJoinEpoch;
  writer.SetCurrent(member, std::move(copy.current));
  member.session.revoking_since = now;
  return member;
}

}  // namespace dohle::coordinator
