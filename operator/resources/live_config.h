// The broker properties that can change without a restart. The operator sets them as cluster-wide dynamic
// defaults (KIP-226) instead of writing them to server.properties. The functions are pure and may be called
// on any thread.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "operator/api/cluster.h"

namespace dohle::resources {

using ConfigValues = std::map<std::string, std::string>;

// An annotation on the ConfigMap. It records the dynamic defaults that the operator has set, as a JSON
// object.
inline constexpr std::string_view kLiveConfigAnnotation = "dohle.dev/live-config";

// Returns whether `key` is such a property. Replication throttles are excluded, because they are managed
// automatically.
bool IsDynamicConfigKey(std::string_view key);
// Returns the dynamic properties in spec.config, and those that spec.link stands for.
ConfigValues LiveConfig(const api::ClusterSpec& spec);

}  // namespace dohle::resources
