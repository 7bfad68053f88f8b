// Builds the CustomResourceDefinitions (apiextensions.k8s.io/v1). The function is pure and may be called on any
// thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "operator/k8s/resource.h"

namespace dohle::api {

// The limit for the size of each CRD as JSON. A client-side `kubectl apply` stores that text in an annotation,
// and all annotations of an object must fit into 256 KiB.
inline constexpr size_t kMaxCrdBytes = 200'000;

// `resource` must be in the table of kinds.h.
nlohmann::json CrdOf(const k8s::Resource& resource);

}  // namespace dohle::api
