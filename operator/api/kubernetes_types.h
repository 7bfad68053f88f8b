// The schemas of the Kubernetes types that a spec embeds, such as core/v1 Toleration. With them, the API server
// and local mode refuse a misspelled field when a resource is applied. They have no descriptions, so that the
// CRD stays small, and no defaults, which Kubernetes adds to the Pod. The function may be called on any thread.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

namespace dohle::api {

// Returns the structural schema of `type`, which must have one of these forms:
//
//   string, integer, boolean   A scalar.
//   IntOrString, Quantity      The Kubernetes scalars of these names.
//   object                     An object with any fields.
//   Toleration                 A type in the table in kubernetes_types.cc.
//   TCP|UDP                    One of these strings.
//   []TYPE, {}TYPE             A list of TYPE, and a map from strings to TYPE.
nlohmann::json SchemaOfType(std::string_view type);

}  // namespace dohle::api
