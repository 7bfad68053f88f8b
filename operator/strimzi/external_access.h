// Converts the `configuration` of a listener of type nodeport or loadbalancer.
//
// Strimzi can list a value for each broker, whereas a Cluster has one pattern with the placeholder {id} for all
// brokers, whose ids start at 0. A list is therefore converted only if its values follow such a pattern. Node
// ports are the exception: they become firstBrokerNodePort if every broker has one, they are consecutive, and
// the bootstrap port is not among the 100 ports that start at the first one.
#pragma once

#include <cstdint>

#include "operator/strimzi/source.h"
#include "operator/strimzi/templates.h"

namespace dohle::strimzi {

// Adds the addresses and the Service settings to `listener`, which must already have its `type`. `brokers` is the
// number of brokers in the cluster.
void ConvertExternalAccess(const Field& configuration, const Templates& templates, int64_t brokers,
                           Json& listener);

}  // namespace dohle::strimzi
