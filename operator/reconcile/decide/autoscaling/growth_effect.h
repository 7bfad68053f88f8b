// Checks whether a growth of a topic has had the effect that the autoscaler predicted. The functions are pure.
#pragma once

#include <optional>
#include <string>

#include "operator/api/cluster.h"
#include "operator/reconcile/decide/autoscaling/partition_load.h"

namespace dohle::reconcile::autoscaling {

// The result of checking one measurement. The outcome is kPending if the measurement proves nothing, for
// example because the load has ended.
struct GrowthEffect {
  api::ScalingOutcome outcome = api::ScalingOutcome::kPending;
  std::string finding = {};  // A clause with the measured figure, such as "the group reads 30 records/s".
};

// Checks a growth whose purpose was to lower the produce rate of the busiest partition. `target` is the
// Topic's target for each partition, in bytes per second.
GrowthEffect EffectOnPartitions(const api::ScalingChange& change, const TopicLoad& bytes, double target);

// Checks a growth that was to raise the records per second that `group` reads.
GrowthEffect EffectOnGroup(const api::ScalingChange& change, const GroupLag& group);

// Sets the outcome of `change`, and makes it the last sentence of its message.
void RecordEffect(const GrowthEffect& effect, api::ScalingChange& change);

}  // namespace dohle::reconcile::autoscaling
