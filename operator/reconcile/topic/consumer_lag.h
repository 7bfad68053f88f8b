// The figures that the operator derives from a measurement of lag. The functions are pure.
#pragma once

#include <optional>

#include "lib/base/string_map.h"
#include "lib/kafka/lag/lag_snapshot.h"
#include "operator/api/topic.h"
#include "operator/reconcile/topic/broker_bytes.h"

namespace dohle::reconcile {

// Returns, for each consumed topic, the lag of the group with the most unread records. The value is empty if
// the lag of some partition is unknown, because a partial sum would be misleading.
StringMap<std::optional<api::TopicLag>> LargestLags(const kafka::lag::LagSnapshot& snapshot);

// Returns the lags in `snapshot` that are missing from the pages of older brokers. Upgrading the operator
// restarts no broker, so such brokers may run for a long time. The operator publishes this remainder, which
// makes the sum over all pages right.
kafka::lag::LagSnapshot UnpublishedLags(const kafka::lag::LagSnapshot& snapshot, const PartialLag& published);

}  // namespace dohle::reconcile
