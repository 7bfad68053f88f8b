// The kinds of objects that ApiStore supports, and the validation of their metadata. The functions are pure
// and may be called on any thread.
#pragma once

#include <span>
#include <string_view>

#include "lib/base/status.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::local {

struct Kind {
  k8s::Resource resource;
  bool has_status = false;  // If true, the status is a subresource, and other writes do not change it.
  // The field of the spec that the scale subresource exposes as spec.replicas. Empty if the kind has no scale
  // subresource.
  std::string_view scale_field;
  // If true, a deleted object remains until the kubelet deletes it again with a grace period of 0.
  bool graceful_deletion = false;
};

std::span<const Kind> AllKinds();
// Return the kind, or null if it is not supported. The result is valid for the lifetime of the program.
const Kind* FindKind(const k8s::Resource& resource);
const Kind* FindKind(std::string_view api_version, std::string_view kind);

// Validates the name (an RFC 1123 subdomain, or a label for Services and Namespaces), the namespace, the
// labels and the annotations of `object`. Returns kInvalidArgument with the path of an invalid field.
Status CheckMetadata(const Kind& kind, const k8s::Json& object);

}  // namespace dohle::local
