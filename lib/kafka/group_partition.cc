#include "lib/kafka/group_partition.h"

#include <fmt/format.h>

#include <utility>

#include "lib/base/check.h"
#include "lib/base/utf16.h"

namespace dohle::kafka {

int32_t JavaHash(std::string_view utf8) {
  uint32_t hash = 0;
  ForEachUtf16Unit(utf8, [&hash](char16_t unit) { hash = hash * 31 + unit; });
  return static_cast<int32_t>(hash);
}

PartitionIndex PartitionForGroup(std::string_view group_id, int32_t partitions) {
  const int32_t hash = JavaHash(group_id);
  const int32_t positive = hash == INT32_MIN ? 0 : (hash < 0 ? -hash : hash);
  return PartitionIndex(positive % partitions);
}

std::vector<std::string> GroupIdsForAllPartitions(std::string_view prefix, int32_t partitions) {
  DOHLE_CHECK(partitions > 0);
  std::vector<std::string> ids(static_cast<size_t>(partitions));
  // Java's hash spreads consecutive numbers badly, so the suffixes advance by a large odd step.
  constexpr uint64_t kSuffixStep = 0x9e3779b97f4a7c15;
  uint64_t suffix = 0;
  for (int32_t missing = partitions; missing > 0; suffix += kSuffixStep) {
    std::string id = fmt::format("{}{:016x}", prefix, suffix);
    std::string& slot = ids[static_cast<size_t>(PartitionForGroup(id, partitions).value())];
    if (!slot.empty()) continue;
    slot = std::move(id);
    --missing;
  }
  return ids;
}

}  // namespace dohle::kafka
