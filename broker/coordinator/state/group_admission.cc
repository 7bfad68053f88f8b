#include "broker/coordinator/state/group_admission.h"

#include "lib/base/log.h"

namespace dohle::coordinator {
namespace {

// A request that adds more than this to a group has the lowest priority in the budget.
constexpr size_t kLargeGroupGrowthBytes = 16 * 1024;

// The memory of a group without members and offsets. The tables and timers hold up to five copies of its id.
size_t EmptyGroupBytes(std::string_view group_id) { return 1024 + 5 * group_id.size(); }

}  // namespace

size_t GroupAdmission::UsedBytes(const Group& group) const {
  return EmptyGroupBytes(group.id()) + group.member_bytes() + offsets_.BytesOf(group.id());
}

ErrorCode GroupAdmission::Reserve(Group& group, const GroupGrowth& growth) {
  // The records of Apache Kafka name no address.
  if (!growth.unsolicited) group.reservation.Adopt(growth.address);
  const bool is_new = group.reservation.bytes() == 0;
  const size_t added_bytes =
      growth.member_bytes + growth.offset_bytes + (is_new ? EmptyGroupBytes(group.id()) : 0);
  if (added_bytes == 0) return ErrorCode::kNone;
  const size_t member_bytes = group.member_bytes() + growth.member_bytes;
  const size_t offset_bytes = offsets_.BytesOf(group.id()) + growth.offset_bytes;
  const size_t max_offset_bytes = config_.max_offset_bytes_per_group / (growth.unsolicited ? 2 : 1);
  if (growth.member_bytes > 0 && member_bytes > config_.max_member_bytes_per_group)
    return growth.group_full_error;
  if (growth.offset_bytes > 0 && offset_bytes > max_offset_bytes) return growth.group_full_error;

  BudgetPriority priority = is_new ? BudgetPriority::kNewGroup : BudgetPriority::kExistingGroup;
  if (added_bytes > kLargeGroupGrowthBytes || growth.unsolicited) priority = BudgetPriority::kLargeRequest;
  const size_t needed_bytes = EmptyGroupBytes(group.id()) + member_bytes + offset_bytes;
  if (group.reservation.TryGrow(*budget_, needed_bytes, growth.address, priority)) return ErrorCode::kNone;
  const bool fits_into_headroom = needed_bytes <= group.reservation.bytes();
  return fits_into_headroom && !growth.unsolicited ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable;
}

ErrorCode GroupAdmission::Report(ErrorCode error, std::string_view group_id, std::string_view address,
                                 env::MonotonicTime now) {
  if (error == ErrorCode::kNone) return error;
  budget_->CountRefusal();
  if (now < next_warning_) return error;
  next_warning_ = now + absl::Minutes(1);
  log::Warning(
      "coordinator",
      "Refused to add state to group {:.256} for client {}, because {} would exceed its memory limit. "
      "Groups use {} bytes on this broker. Stop the client if it misbehaves, and delete unused groups. "
      "Further refusals in this partition of __consumer_offsets are not logged for a minute.",
      group_id, address,
      error == ErrorCode::kCoordinatorNotAvailable ? "the client's address or the broker" : "the group",
      budget_->used_bytes());
  return error;
}

}  // namespace dohle::coordinator
