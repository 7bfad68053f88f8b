#include "cli/group/offset_plan.h"

#include <algorithm>

namespace dohle::cli {
namespace {

int64_t CommittedOrNone(const GroupOffsets& committed, const TopicPartition& partition) {
  const auto found = committed.find(partition);
  return found == committed.end() ? -1 : found->second;
}

int64_t WantedOffset(OffsetGoal goal, int64_t committed, LogRange range) {
  switch (goal.kind) {
    case OffsetGoal::Kind::kStart:
      return range.start;
    case OffsetGoal::Kind::kEnd:
      return range.end;
    case OffsetGoal::Kind::kShift:
      return committed + std::min(goal.value, INT64_MAX - committed);
    case OffsetGoal::Kind::kOffset:
      break;
  }
  return goal.value;
}

}  // namespace

StatusOr<std::vector<OffsetChange>> PlanOffsets(const OffsetGoals& goals, const GroupOffsets& committed,
                                                const LogRanges& ranges) {
  std::vector<OffsetChange> plan;
  for (const auto& [partition, goal] : goals) {
    const auto found = ranges.partitions.find(partition);
    if (found == ranges.partitions.end())
      return MakeStatus(StatusCode::kNotFound, "The partition {} does not exist. No offset was changed.",
                        ToString(partition));
    const LogRange range = found->second;
    if (range.start < 0 || range.end < range.start)
      return UnavailableError("The offsets of {} are unknown. Try again when it has a leader.",
                              ToString(partition));
    const int64_t old_offset = CommittedOrNone(committed, partition);
    if (goal.kind == OffsetGoal::Kind::kShift && old_offset < 0)
      return FailedPreconditionError(
          "The group has no offset to shift in {}. Use --to, or select other partitions with --partition.",
          ToString(partition));
    const int64_t wanted = WantedOffset(goal, old_offset, range);
    const int64_t offset = std::clamp(wanted, range.start, range.end);
    plan.push_back({partition, old_offset, offset, range.end - offset, offset != wanted});
  }
  return plan;
}

Status CheckPlanIsCurrent(const std::vector<OffsetChange>& plan, const GroupOffsets& committed) {
  for (const OffsetChange& change : plan) {
    const int64_t offset = CommittedOrNone(committed, change.partition);
    if (offset != change.old_offset && offset != change.new_offset)
      return MakeStatus(StatusCode::kAborted,
                        "Another client has changed the offset of {} in the meantime. Stop all consumers of "
                        "the group, and run the command again.",
                        ToString(change.partition));
  }
  return OkStatus();
}

}  // namespace dohle::cli
