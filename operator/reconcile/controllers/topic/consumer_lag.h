// The figures that the operator derives from a measurement of lag. The functions are pure.
#pragma once

#include <optional>

#include "lib/base/string_map.h"
#include "lib/kafka/lag/lag_snapshot.h"
#include "operator/api/topic.h"

namespace dohle::reconcile {

// Returns, for each consumed topic, the lag of the group that is furthest behind. Groups are compared by
// their lag in seconds, and ties by their lag in records. The value is empty if the lag of some partition is
// unknown, because a partial sum would be misleading.
//
// If a group has committed an offset beyond the end of a log, that group is reported instead. Its `records`
// are then negative, as in Apache Kafka's tools.
StringMap<std::optional<api::TopicLag>> LargestLags(const kafka::lag::LagSnapshot& snapshot);

}  // namespace dohle::reconcile
