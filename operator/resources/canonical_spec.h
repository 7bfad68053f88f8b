// Converts the Kubernetes types in a Cluster's spec to a form in which equivalent spellings are equal. The
// results are only compared and never stored, so the form may change between versions of the operator. The
// function is pure, accepts any JSON, and may be called on any thread.
#pragma once

#include <string_view>

#include "operator/k8s/json.h"

namespace dohle::resources {

// Returns the canonical form of `value`, which has the key `path` in a Pod's settings record
// (pod_settings.h). Two values have the same form if they differ only in the spelling of numbers and
// quantities, in the order of unordered lists, in empty collections, or in values that the API server fills
// in by default.
//
// An empty `affinity` or `topologySpreadConstraints` differs from an absent one, because it turns off the
// operator's default.
k8s::Json CanonicalSpecField(std::string_view path, k8s::Json value);

}  // namespace dohle::resources
