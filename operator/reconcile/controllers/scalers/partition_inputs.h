// Converts a measurement of lag into the input of the partition autoscaler. The function is pure.
#pragma once

#include <string_view>
#include <vector>

#include "lib/kafka/lag/lag_snapshot.h"
#include "operator/reconcile/decide/autoscaling/partition_decider.h"

namespace dohle::reconcile::autoscaling {

// Returns the groups that read `topic` and need a partition for each member, which excludes share groups.
std::vector<GroupLag> GroupsThatNeedPartitions(const kafka::lag::LagSnapshot& snapshot,
                                               std::string_view topic);

}  // namespace dohle::reconcile::autoscaling
