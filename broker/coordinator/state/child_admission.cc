#include "broker/coordinator/state/child_admission.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::coordinator {

ChildAdmission AdmitChild(const kafka::KeyGrowths& growths, int32_t partition,
                          const GroupProgress& progress) {
  const std::optional<kafka::KeyParent> origin = growths.ParentOf(PartitionIndex(partition));
  if (!origin) return {};
  const int32_t parent = origin->partition.value();
  DOHLE_CHECK(parent < partition);
  const ChildAdmission of_parent = AdmitChild(growths, parent, progress);
  if (of_parent.waits_for) return of_parent;
  if (!origin->barrier) return {.waits_for = parent};
  const int64_t barrier = origin->barrier->value();
  const int64_t position = progress.committed(parent).value_or(0);
  if (position >= barrier || progress.holds_no_record(parent, position, barrier)) return of_parent;
  if (progress.never_commits(partition)) return {.without_offset = true};
  return {.waits_for = parent};
}

std::vector<int32_t> ChildrenToStartAtZero(const kafka::KeyGrowths& growths, CommittedOffsetOf committed) {
  std::vector<int32_t> children;
  for (const kafka::KeyGrowth& growth : growths.list) {
    for (int32_t child = growth.from; child < growth.to; ++child) {
      if (committed(child)) continue;
      const int32_t parent = child % growth.from;
      const std::optional<Offset> barrier =
          growth.barriers.empty() ? std::nullopt : growth.barriers[static_cast<size_t>(parent)];
      const std::optional<int64_t> position = committed(parent);
      if (!barrier ||
          (position ? *position <= barrier->value() : std::ranges::binary_search(children, parent)))
        children.push_back(child);
    }
  }
  DOHLE_CHECK(std::ranges::is_sorted(children));
  return children;
}

}  // namespace dohle::coordinator
