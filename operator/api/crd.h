// Builds the CustomResourceDefinitions (apiextensions.k8s.io/v1) of Cluster, Topic and User. The functions are pure
// and may be called on any thread.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

namespace dohle::api {

inline constexpr std::string_view kGroup = "dohle.dev";
inline constexpr std::string_view kVersion = "v1alpha1";

// The limit for the combined size of all CRDs as YAML. A client-side `kubectl apply` stores each CRD in an
// annotation of at most 256 KiB, and a Helm release, which contains them twice, must fit into 1 MiB.
inline constexpr size_t kMaxCrdBytes = 160'000;

nlohmann::json ClusterCrd();
nlohmann::json TopicCrd();
nlohmann::json UserCrd();

}  // namespace dohle::api
