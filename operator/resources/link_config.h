// Translates spec.link into the settings, the client's properties and the Secret volumes of all nodes. The functions
// are pure and may be called on any thread. Their results are empty for a Cluster without a link.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "operator/resources/security_config.h"

namespace dohle::resources {

// The name of the file with LinkClientProperties(), which is next to server.properties.
inline constexpr std::string_view kLinkClientFile = "link.properties";

// Returns the properties that become arguments of the container. Their patterns select nothing, so a node copies
// nothing before the result of LinkLiveConfig() has been stored, or after it has been removed.
ConfigValues LinkProperties(const api::ClusterSpec& spec);
// Returns the patterns and the throttle, which are cluster-wide dynamic settings.
ConfigValues LinkLiveConfig(const api::ClusterSpec& spec);
// Returns the file that dohle.link.client.config names. It contains no secret and no text from the spec.
std::string LinkClientProperties(const api::ClusterSpec& spec);
// Returns the Secrets that this file refers to. A node must be able to start without them.
std::vector<SecretMount> LinkMounts(const api::ClusterSpec& spec);

}  // namespace dohle::resources
