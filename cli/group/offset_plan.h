// Plans the changes of `group reset` and `group import`. The functions are pure.
#pragma once

#include <map>
#include <vector>

#include "cli/group/group.h"

namespace dohle::cli {

struct OffsetGoal {
  enum class Kind { kStart, kEnd, kOffset, kShift };

  Kind kind = Kind::kOffset;
  int64_t value = 0;  // The offset, or the distance from the committed offset.
};
using OffsetGoals = std::map<TopicPartition, OffsetGoal>;

struct OffsetChange {
  TopicPartition partition;
  int64_t old_offset = -1;  // It is -1 if the group has committed none.
  int64_t new_offset = 0;
  int64_t new_lag = 0;
  // True if the goal lies outside the log, so that the nearest end of the log replaces it.
  bool clamped = false;
};

// Returns one change for each goal. It fails as a whole if a partition does not exist, if its range is unknown, or
// if it has no committed offset to shift.
StatusOr<std::vector<OffsetChange>> PlanOffsets(const OffsetGoals& goals, const GroupOffsets& committed,
                                                const LogRanges& ranges);

// Returns kAborted if an offset in `committed` is neither the old nor the new one of its change. The new one is
// accepted, because an attempt whose response was lost may have stored it.
Status CheckPlanIsCurrent(const std::vector<OffsetChange>& plan, const GroupOffsets& committed);

}  // namespace dohle::cli
