#include "operator/reconcile/scalers/partition_inputs.h"

#include <algorithm>

namespace dohle::reconcile::autoscaling {

std::vector<GroupLag> GroupsThatNeedPartitions(const kafka::lag::LagSnapshot& snapshot,
                                               std::string_view topic) {
  std::vector<GroupLag> groups;
  for (const kafka::lag::TopicLag& lag : snapshot.lags) {
    if (lag.topic != topic || !lag.Records()) continue;
    // The members of a share group share partitions, so more partitions would not let them do more work.
    const kafka::lag::GroupSize* size = snapshot.FindGroup(lag.group);
    if (size != nullptr && size->type == kafka::lag::GroupType::kShare) continue;
    // The group does not use the partitions of the last growth yet, and further ones would have to wait too.
    if (std::ranges::any_of(lag.partitions,
                            [](const auto& partition) { return partition.waits_for.has_value(); }))
      continue;
    GroupLag& group = groups.emplace_back();
    group.group = lag.group;
    for (const kafka::lag::PartitionLag& partition : lag.partitions) {
      group.partitions.push_back({partition.partition, partition.committed.value_or(partition.position),
                                  *partition.records, partition.seconds.value_or(0)});
    }
  }
  return groups;
}

}  // namespace dohle::reconcile::autoscaling
