// A Cluster as the informer keeps it: decoded, with what is wrong with it. Plain data.
#pragma once

#include <optional>
#include <vector>

#include "lib/base/status.h"
#include "operator/api/cluster.h"
#include "operator/api/fault.h"
#include "operator/k8s/json.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

struct ClusterResource {
  k8s::ObjectMeta meta;
  // The spec with its omitted fields resolved (omitted_fields.h). An invalid field has its default value.
  api::ClusterSpec spec;
  std::vector<api::Fault> faults;
  api::RawJson stated_spec;      // The spec as it is stored in the API server.
  bool brokers_omitted = false;  // True if `stated_spec` has no `brokers`.
  api::StringPairs kept_config;  // The entries of `spec.config` that `stated_spec` no longer contains.
  api::ClusterStatus status;     // without `autoscaling`
  // That part of the status is written by who scales (autoscaling/broker_scaler.h), the rest by who
  // reconciles.
  std::optional<api::AutoscalingStatus> autoscaling;
};

// Fails only for what has no name: a spec that is wrong is told in `faults`.
StatusOr<ClusterResource> ReadCluster(const k8s::Json& object);

}  // namespace dohle::reconcile
