// Encodes the spec and the status of the custom resources as JSON. The functions are pure and may be called on
// any thread.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include "operator/api/cluster.h"
#include "operator/api/fields.h"
#include "operator/api/topic.h"

namespace dohle::api {

// Return the value of the object's `status` field, for server-side apply to the status subresource. Empty
// strings and lists are omitted, so that applying the result removes them. A Cluster's plan is truncated to
// kMaxPlanSteps.
nlohmann::json EncodeStatus(ClusterStatus status);
nlohmann::json EncodeStatus(TopicStatus status);
nlohmann::json EncodeStatus(const BoundFields& status);  // This overload works for every kind.

// Return the value of the object's `spec` field, including all defaults.
nlohmann::json EncodeSpec(ClusterSpec spec);
nlohmann::json EncodeSpec(TopicSpec spec);
nlohmann::json EncodeSpec(const BoundFields& spec);  // This overload works for every kind.

inline constexpr const char* kTrialFieldsKey = "podTemplate";

// Returns the fields that their description marks with Restart::kRolling (fields.h). The keys are paths below
// `spec`, such as "rack.topologyKey", and an unset field is null. A list whose items have such fields becomes a
// list of objects of the same form. The key kTrialFieldsKey holds the result of EncodeTrialFields(), if any.
nlohmann::json EncodeRestartFields(ClusterSpec spec);

// Returns the fields with Restart::kAfterTrial that are not empty, by their names, or null if there are none.
// These are the user ids and everything that the template adds to the operator's containers and volumes.
nlohmann::json EncodeTrialFields(PodTemplate pod_template);

}  // namespace dohle::api
