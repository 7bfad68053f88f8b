// Translates spec.objectStorage and spec.restore into the properties and the Secret volumes of all nodes. The functions are
// pure and may be called on any thread. Their results are empty for a Cluster without these fields.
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
// Returns the part of those properties that only a restore needs.
ConfigValues RestoreProperties(const ClusterContext& subject);
// Returns the Secrets with the credentials, the authorities and the keys. A node must be able to start without them.
std::vector<SecretMount> ObjectStorageMounts(const api::ClusterSpec& spec);
// This overload adds the Secrets of a restore in progress.
std::vector<SecretMount> ObjectStorageMounts(const ClusterContext& subject);
// These return the annotations of the ServiceAccount and the labels of a Pod that select a workload identity.
api::StringPairs WorkloadIdentityAnnotations(const ClusterContext& subject);
api::StringPairs WorkloadIdentityLabels(const ClusterContext& subject);

// Returns an error if a file:// URL names a directory that the nodes do not share, or one that the operator
// could delete.
std::vector<api::FieldError> CheckArchiveDirectory(const api::ClusterSpec& spec, const Options& options);

}  // namespace dohle::resources
