// Builds the CustomResourceDefinitions (apiextensions.k8s.io/v1) of Cluster and Topic. The functions are pure
// and may be called on any thread.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

namespace dohle::api {

inline constexpr std::string_view kGroup = "dohle.dev";
inline constexpr std::string_view kVersion = "v1alpha1";

// The limit for the combined size of both CRDs as YAML. It ensures that they fit into a client-side `kubectl
// apply` and into a Helm release.
inline constexpr size_t kMaxCrdBytes = 100'000;

nlohmann::json ClusterCrd();
nlohmann::json TopicCrd();

}  // namespace dohle::api
