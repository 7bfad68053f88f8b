// The decoded form of a Cluster resource, as the informer caches it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "operator/api/cluster.h"
#include "operator/api/field_error.h"
#include "operator/api/protections.h"
#include "operator/k8s/json.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

struct ClusterResource {
  k8s::ObjectMeta meta;
  // The spec with its omitted fields resolved (omitted_fields.h). An invalid field has its default value.
  api::ClusterSpec spec;
  // The validation errors of the spec.
  std::vector<api::FieldError> errors;
  // The spec as it is stored in the API server. Only this directory reads it, and all later stages use the typed fields.
  api::RawJson stated_spec;
  // The names of the volumes that the user lists in spec.storage.volumes. It is unset if that field is
  // omitted. `spec` can have more volumes, because a volume stays in use after the user has removed it from
  // the list.
  std::optional<std::vector<std::string>> listed_volumes;
  bool brokers_omitted = false;  // True if `stated_spec` has no `brokers`.
  api::StringPairs kept_config;  // The entries of `spec.config` that `stated_spec` no longer contains.
  // The settings that protect the Cluster, such as a listener's TLS. They stay in effect even if the user
  // omits them from the spec (see api/protections.h).
  api::Protections protections;
  api::ClusterStatus status;  // The status without status.autoscaling.
  // The autoscaler (controllers/scalers/broker_scaler.h) owns this part of the status, and the reconciler owns the
  // rest.
  std::optional<api::AutoscalingStatus> autoscaling;
  // If the user has removed spec.objectStorage, this holds the previous value for as long as a Pod uses it.
  // `spec` keeps that value too, until the status confirms that no topic is tiered.
  api::RawJson omitted_object_storage;
  // While the nodes restore a backup, the reconciler sets this to the number of the restore point (see
  // controllers/backup/restore_driver.h).
  std::optional<int64_t> restore_point;
};

// The annotation that holds a Cluster's restore record (see adoption/restore_record.h).
inline constexpr std::string_view kRestoreRecordAnnotation = "dohle.dev/restore-record";

// Returns the restore record of `cluster`. It is empty if the annotation was copied from a Cluster of another
// name.
k8s::Json ReadRestoreRecord(const k8s::ObjectMeta& cluster);

// Parses a Cluster, and completes a missing status from the restore record. It fails only if the metadata is
// invalid. An invalid spec is reported in `errors`.
StatusOr<ClusterResource> ReadCluster(const k8s::Json& object);

}  // namespace dohle::reconcile
