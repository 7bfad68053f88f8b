// Decodes Clusters, Topics and Users from untrusted JSON. Decoding fills in defaults and reports each invalid
// field with its path. The functions are pure and may be called on any thread.
//
// No input makes these functions throw or recurse without bound. Lists and maps that exceed the maximum size
// of their field are rejected, and at most kMaxFieldErrors errors are reported.
#pragma once

#include <vector>

#include <nlohmann/json_fwd.hpp>
#include "operator/api/cluster.h"
#include "operator/api/field_error.h"
#include "operator/api/fields.h"
#include "operator/api/topic.h"

namespace dohle::api {

template <typename T>
struct Decoded {
  // A field that could not be read has its default. A field that only fails validate.h keeps its value.
  T value;
  std::vector<FieldError> errors;

  bool ok() const { return errors.empty(); }
};

enum class UnknownFields {
  kIgnored,  // Unknown fields are ignored, because they may come from a newer CRD.
  // Unknown fields within `spec` are reported, with the name that was probably meant.
  kRejected,
};

// Decode and validate the spec of `object`, which is the whole resource. Besides the type and format of each
// field, they check the CRD's rules that do not use oldSelf, and some conditions that the CRD cannot express
// (see validate.h).
Decoded<ClusterSpec> DecodeClusterSpec(const nlohmann::json& object,
                                       UnknownFields unknown = UnknownFields::kIgnored);
Decoded<TopicSpec> DecodeTopicSpec(const nlohmann::json& object,
                                   UnknownFields unknown = UnknownFields::kIgnored);

// Decode the status of `object`. The operator wrote the status itself, so invalid fields are treated as
// absent and are not reported.
ClusterStatus DecodeClusterStatus(const nlohmann::json& object);
TopicStatus DecodeTopicStatus(const nlohmann::json& object);

// Sets `fields` from `object`, and returns the errors in their types and formats. It works for every kind. For a
// spec, the caller then passes the errors to the kind's Validate().
std::vector<FieldError> DecodeFields(const nlohmann::json& object, const BoundFields& fields,
                                     UnknownFields unknown = UnknownFields::kIgnored);

}  // namespace dohle::api
