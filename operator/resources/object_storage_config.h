// Translates spec.objectStorage into the properties and the Secret volumes of all nodes. The functions are
// pure and may be called on any thread. Their results are empty for a Cluster without object storage.
#pragma once

#include <string>
#include <vector>

#include "operator/api/field_error.h"
#include "operator/resources/security_config.h"

namespace dohle::resources {

// Returns dohle.object.storage.owner. It is based on the Cluster's UID, which no backup or snapshot
// preserves.
std::string ArchiveOwner(const ClusterContext& subject);

// Returns the properties for server.properties, which spec.config may override.
ConfigValues ObjectStorageDefaults(const api::ClusterSpec& spec);
// Returns the properties that become arguments of the container. They name files, and contain no secrets.
ConfigValues ObjectStorageProperties(const ClusterContext& subject, Role role);
// Returns the Secrets with the credentials and the authorities. A node must be able to start without them.
std::vector<SecretMount> ObjectStorageMounts(const api::ClusterSpec& spec);
// Returns the labels that a Pod needs to get its workload identity.
api::StringPairs WorkloadIdentityLabels(const api::ClusterSpec& spec);

// Returns an error if a file:// URL names a directory that the nodes do not share, or one that the operator
// could delete.
std::vector<api::FieldError> CheckArchiveDirectory(const api::ClusterSpec& spec, const Options& options);

}  // namespace dohle::resources
