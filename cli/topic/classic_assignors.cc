#include "cli/topic/classic_assignors.h"

namespace dohle::cli {

std::vector<MemberPartitions> AssignPartitions(std::string_view assignor,
                                               const std::vector<std::set<std::string>>& subscriptions,
                                               const PartitionCounts& topics) {
  std::vector<MemberPartitions> assignments(subscriptions.size());
  size_t turn = 0;
  for (const auto& [topic, count] : topics) {
    std::vector<size_t> readers;
    for (size_t member = 0; member < subscriptions.size(); ++member) {
      if (subscriptions[member].contains(topic)) readers.push_back(member);
    }
    if (readers.empty()) continue;
    // With "range", topics of equal size are split in the same way, on which applications that join them rely.
    const auto total = static_cast<size_t>(count);
    size_t reader = 0, taken = 0;
    for (int32_t partition = 0; partition < count; ++partition, ++taken) {
      if (assignor == "roundrobin") {
        reader = turn++ % readers.size();
      } else if (taken == total / readers.size() + (reader < total % readers.size())) {
        ++reader;
        taken = 0;
      }
      assignments[readers[reader]][topic].push_back(partition);
    }
  }
  return assignments;
}

}  // namespace dohle::cli
