#include "lib/kafka/client/serving_coordinators.h"

#include <map>

#include "lib/kafka/group_partition.h"

namespace dohle::kafka::client {

env::Task<StatusOr<std::vector<NodeId>>> FindServingCoordinators(ClusterClient& client, TopicDescription log,
                                                                 std::string_view prefix,
                                                                 CoordinatorProbe probe) {
  std::vector<NodeId> leaders;
  if (log.partitions.empty()) co_return leaders;
  // Transactional ids map to partitions as group ids do.
  const std::vector<std::string> ids =
      GroupIdsForAllPartitions(prefix, static_cast<int32_t>(log.partitions.size()));
  std::map<NodeId, std::vector<std::string>> by_leader;
  for (size_t i = 0; i < ids.size(); ++i) {
    const NodeId leader = log.partitions[i].leader;
    if (leader == kNoNode) co_return UnavailableError("partition {} of {} has no leader", i, log.name);
    leaders.push_back(leader);
    by_leader[leader].push_back(ids[i]);
  }
  for (const auto& entry : by_leader) {
    const Status served = co_await probe(client, entry.first, entry.second);
    if (!served.ok())
      co_return UnavailableError("broker {} does not serve all of its partitions of {} ({})",
                                 entry.first.value(), log.name, Message(served));
  }
  co_return leaders;
}

}  // namespace dohle::kafka::client
