// Builds the CustomResourceDefinitions (apiextensions.k8s.io/v1). The function is pure and may be called on any
// thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "operator/k8s/resource.h"

namespace dohle::api {

// The limit for the combined size of all CRDs as YAML. A client-side `kubectl apply` stores each CRD in an
// annotation of at most 256 KiB, and a Helm release, which contains them twice, must fit into 1 MiB.
inline constexpr size_t kMaxCrdBytes = 160'000;

// `resource` must be in the table of kinds.h.
nlohmann::json CrdOf(const k8s::Resource& resource);

}  // namespace dohle::api
