// Converts Strimzi's Kafka, KafkaNodePool and KafkaTopic resources (v1beta2 and v1) into Clusters and Topics.
// The function is pure and accepts any JSON. docs/how-to/coming-from-strimzi.md describes the mapping.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "operator/k8s/json.h"
#include "operator/strimzi/finding.h"

namespace dohle::strimzi {

struct ImportOptions {
  // The namespace of the resources that have none. If it is empty, their manifests have no namespace either.
  std::string ns;
  // If not empty, only the Kafka resource with this name and the resources that belong to it are converted.
  std::string kafka;
  // If not empty, the Cluster gets this name. The resources must then belong to a single Kafka resource.
  std::string new_name;
  // If true, protections that have no equivalent are dropped, such as a custom authentication, another
  // authorizer or a load balancer class. The import may also add an open internal listener to a protected
  // cluster. If false, a listener that would lose a protection is left out, and the import fails in the other
  // cases.
  bool allow_plaintext = false;
};

struct Imported {
  // The Clusters, followed by the Topics and the Users. All of them have passed the operator's validation. The list is empty
  // if any finding is an error, so that a pipe into `kubectl apply` cannot create half of a result.
  std::vector<k8s::Json> manifests;
  // Covers every field of the selected resources that has no equivalent in `manifests`.
  std::vector<Finding> findings;
};

Imported Import(const std::vector<k8s::Json>& objects, const ImportOptions& options);

// Returns the namespace in which the Kafka resource `kafka` looks for resources of `kind`, or "" if it names none.
std::string WatchedNamespace(const k8s::Json& kafka, std::string_view kind);

}  // namespace dohle::strimzi
