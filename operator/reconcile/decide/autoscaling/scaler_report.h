// Describes the latest evaluation of an autoscaler, for metrics. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/reconcile/decide/autoscaling/broker_decider.h"
#include "operator/reconcile/decide/autoscaling/partition_decider.h"

namespace dohle::reconcile::autoscaling {

struct ScalerReport {
  struct Input {
    std::string_view metric;  // A static name that ends with the unit, such as "lag_seconds".
    double target = 0;
    std::optional<double> value;  // Empty if it has not been measured.
  };
  std::vector<Input> inputs;  // There is one entry for each target that is configured.
  // These are numbers of brokers or of partitions. Topics have no `min`.
  int32_t min = 0, max = 0, wanted = 0;
  std::string reason;  // The reason of the decision. It is empty before the first evaluation.
};

// Reports by the key of the Kafka cluster (see KafkaKey()) and the topic, which is empty for a Cluster.
using ScalerReports = std::map<std::pair<std::string, std::string>, ScalerReport>;

// Returns the report for a Cluster. It has an input for each resource that some broker has measured, whose
// value is the mean in the busiest zone.
ScalerReport BrokerReport(const BrokerLimits& limits, const BrokerObservation& observed,
                          const BrokerDecision& decision);

// Returns the report for a topic. `state` must already contain `observed`. The throughput is the recent mean
// for each partition, and the lag is that of the group that is furthest behind.
ScalerReport PartitionReport(const PartitionLimits& limits, const PartitionObservation& observed,
                             const PartitionScalingState& state, const PartitionDecision& decision);

}  // namespace dohle::reconcile::autoscaling
