// Converts the Kafka properties of brokers and topics.
#pragma once

#include <cstdint>
#include <optional>

#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// Both functions copy the properties in `config` that take effect in Dohle to `spec.config`, and report
// the others. A Cluster's `spec` must already have its brokers and listeners.
void ConvertBrokerConfig(const Field& config, Json& spec);
void ConvertTopicConfig(const Field& config, Json& spec);

// Returns the number of partitions that the brokers of the Kafka resource give a topic by default, or nothing
// if its num.partitions is not a number.
std::optional<int32_t> DefaultPartitions(Source& kafka);

}  // namespace dohle::strimzi
