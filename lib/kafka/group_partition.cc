#include "lib/kafka/group_partition.h"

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

}  // namespace dohle::kafka
