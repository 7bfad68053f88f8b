// The user's settings for the Pods of one role of a Cluster. The functions are pure and may be called on any
// thread. resources/pod_overrides.h applies a template to a Pod.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "operator/api/field_error.h"
#include "operator/api/value_types.h"

namespace dohle::api {

class FieldVisitor;

// Selects where the user and group ids of a Pod come from, unless its template states them.
enum class UserIds {
  kFixed,     // The operator sets runAsUser, runAsGroup and fsGroup.
  kPlatform,  // The operator omits the ids, so that an admission plugin such as OpenShift's can assign them.
};

// The timing of a liveness or readiness probe.
struct Probe {
  int32_t period_seconds = 5;
  int32_t timeout_seconds = 3;
  int32_t failure_threshold = 6;
  bool operator==(const Probe&) const = default;
};

struct PodTemplate {
  Metadata metadata;
  std::optional<UserIds> user_ids;  // If unset, the operator's default applies (--user-ids).
  // The time for which the first Pod with a changed template must stay ready before other Pods restart.
  int32_t trial_seconds = 30;
  Probe liveness, readiness;  // The probes of the node's own container.

  // The remaining members are the fields of the same names in a core/v1 PodSpec.
  RawJson affinity, tolerations, topology_spread_constraints;
  StringPairs node_selector;
  std::string priority_class_name;
  int32_t termination_grace_period_seconds = 60;
  RawJson security_context, volumes, init_containers, containers;
  bool operator==(const PodTemplate&) const = default;
};

// Describes the fields of a template. See fields.h for how descriptions work.
void DescribePodTemplate(FieldVisitor& v, PodTemplate& pod_template);

// Appends the errors in a template: unsupported fields, values of the wrong type, and overrides that would
// break the node. `path` is the template's own path, such as "spec.podTemplate". `ports` are the names and
// numbers of the ports that the node uses. The API server checks everything else when it receives the Pod.
void CheckPodTemplate(const std::string& path, const PodTemplate& pod_template,
                      const std::vector<std::pair<std::string, int32_t>>& ports,
                      std::vector<FieldError>& errors);

}  // namespace dohle::api
