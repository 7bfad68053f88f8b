// Converts the node pools of a Strimzi cluster into the brokers, controllers and volumes of a Cluster.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// The `template` fields of the pools that are the models for the brokers and the dedicated controllers.
struct PoolTemplates {
  Field brokers;                     // It is absent if there are no pools.
  std::optional<Field> controllers;  // It is unset if there are no dedicated controllers.
};

// Sets the numbers of nodes, their storage and their resources in `spec`, which belongs to the Cluster `name`.
// All brokers of a Cluster are alike, so the pool with the most brokers is their model, and the differences of
// other pools are reported. Without pools, the fields of `kafka` apply, as they do in older versions of Strimzi.
//
// The caller must convert the returned templates.
PoolTemplates ConvertNodePools(Source& kafka, const std::vector<Source*>& pools, const std::string& name,
                               Json& spec);

}  // namespace dohle::strimzi
