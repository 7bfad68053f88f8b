// Converts the metadata of Strimzi's resources and of the templates in them.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "operator/k8s/resource.h"
#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// The label with which a resource names its Kafka resource.
inline constexpr std::string_view kClusterLabel = "strimzi.io/cluster";

bool StartsWithAny(std::string_view text, std::span<const std::string_view> prefixes);

// Returns a manifest of the kind `resource` with the given name, and with the namespace and the user's own
// labels and annotations of `source`. It leaves out the keys that start with strimzi.io/, kubectl's last
// applied configuration, and the ownership marks of Helm, Argo CD and Flux. The manifest has no spec yet.
Json ConvertMetadata(Source& source, const k8s::Resource& resource, const std::string& name);

// Settles the identity of `source` and the fields that Kubernetes and Strimzi maintain in it. Use it for a
// resource that gets no manifest of its own.
void SettleIdentity(Source& source);

// Copies the labels or annotations in `map` to the dotted `path` of `target`, except for reserved labels.
void CopyTemplateMap(const Field& map, Json& target, std::string_view path);
// Copies `parent.labels` and `parent.annotations` in that way into the object at `path`.
void CopyLabelsAndAnnotations(const Field& parent, Json& target, std::string_view path);

}  // namespace dohle::strimzi
