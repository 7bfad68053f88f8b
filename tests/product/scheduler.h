// The decision of Kubernetes' scheduler with its default plugins and weights. It does not preempt Pods, and it ignores
// the affinities of the Pods that already run. The function is pure.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/product/world.h"

namespace dohle::product {

inline constexpr const char* kZoneLabel = "topology.kubernetes.io/zone";

// Returns the name of the best of `nodes` for `pod`, which uses `volumes`. `pods` are all existing Pods. Among equally
// good Nodes, it chooses the first one with the fewest Pods. If no Node fits, the error has the scheduler's reasons.
StatusOr<std::string> ChooseNode(const k8s::Json& pod, const std::vector<std::shared_ptr<Volume>>& volumes,
                                 const std::vector<Object>& nodes, const std::vector<Object>& pods);

}  // namespace dohle::product
