// Identifies the kinds and the objects of the Kubernetes API.
#pragma once

#include <compare>
#include <string>
#include <string_view>
#include <utility>

namespace dohle::k8s {

// One kind at one API version. The constants below list all kinds that the operator uses. Compare them by
// value, never by address.
struct Resource {
  std::string_view group;  // Empty for the core group.
  std::string_view version;
  std::string_view kind;    // For example "Pod".
  std::string_view plural;  // The name in URL paths, for example "pods".
  bool namespaced = true;

  // Returns the apiVersion of the objects, such as "v1" or "dohle.dev/v1alpha1".
  std::string ApiVersion() const {
    return group.empty() ? std::string(version) : std::string(group) + "/" + std::string(version);
  }
  bool operator==(const Resource&) const = default;
};

inline constexpr Resource kClusters{"dohle.dev", "v1alpha1", "Cluster", "clusters"};
inline constexpr Resource kTopics{"dohle.dev", "v1alpha1", "Topic", "topics"};
inline constexpr Resource kUsers{"dohle.dev", "v1alpha1", "User", "users"};
inline constexpr Resource kPods{"", "v1", "Pod", "pods"};
inline constexpr Resource kPersistentVolumeClaims{"", "v1", "PersistentVolumeClaim",
                                                  "persistentvolumeclaims"};
inline constexpr Resource kPersistentVolumes{"", "v1", "PersistentVolume", "persistentvolumes", false};
inline constexpr Resource kStorageClasses{"storage.k8s.io", "v1", "StorageClass", "storageclasses", false};
inline constexpr Resource kServices{"", "v1", "Service", "services"};
inline constexpr Resource kConfigMaps{"", "v1", "ConfigMap", "configmaps"};
// The operator gets Secrets by name. It has no permission to list or watch them.
inline constexpr Resource kSecrets{"", "v1", "Secret", "secrets"};
inline constexpr Resource kServiceAccounts{"", "v1", "ServiceAccount", "serviceaccounts"};
inline constexpr Resource kResourceQuotas{"", "v1", "ResourceQuota", "resourcequotas"};
inline constexpr Resource kNodes{"", "v1", "Node", "nodes", false};
inline constexpr Resource kNamespaces{"", "v1", "Namespace", "namespaces", false};
inline constexpr Resource kPodDisruptionBudgets{"policy", "v1", "PodDisruptionBudget",
                                                "poddisruptionbudgets"};
inline constexpr Resource kNetworkPolicies{"networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies"};
// The Gateway API is optional. It serves TCPRoute as v1 since its release 1.6, and as v1alpha2 before that.
inline constexpr Resource kTcpRoutes{"gateway.networking.k8s.io", "v1", "TCPRoute", "tcproutes"};
inline constexpr Resource kAlphaTcpRoutes{"gateway.networking.k8s.io", "v1alpha2", "TCPRoute", "tcproutes"};
// It serves TLSRoute as v1 since its release 1.5.
inline constexpr Resource kTlsRoutes{"gateway.networking.k8s.io", "v1", "TLSRoute", "tlsroutes"};
inline constexpr Resource kAlphaTlsRoutes{"gateway.networking.k8s.io", "v1alpha2", "TLSRoute", "tlsroutes"};
inline constexpr Resource kLeases{"coordination.k8s.io", "v1", "Lease", "leases"};
inline constexpr Resource kEvents{"events.k8s.io", "v1", "Event", "events"};
inline constexpr Resource kCustomResourceDefinitions{"apiextensions.k8s.io", "v1", "CustomResourceDefinition",
                                                     "customresourcedefinitions", false};

// Identifies one object of a kind. `ns` is empty for cluster-scoped kinds.
struct ObjectName {
  std::string ns;
  std::string name;
  auto operator<=>(const ObjectName&) const = default;
  template <typename H>
  friend H AbslHashValue(H h, const ObjectName& n) {
    return H::combine(std::move(h), std::string(n.ns), std::string(n.name));
  }
};
// Returns "ns/name", or "name" for a cluster-scoped object.
inline std::string ToString(const ObjectName& name) {
  return name.ns.empty() ? name.name : name.ns + "/" + name.name;
}

}  // namespace dohle::k8s
