// Translates the security settings of a Cluster into the properties and the Secret volumes of its nodes. The
// functions are pure and may be called on any thread.
//
// The properties name files, but they contain no secrets. They become arguments of the container, because
// local mode rewrites paths only there. The content of the Secrets is not part of a Pod's revision, because the
// brokers reload certificates.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/live_config.h"
#include "operator/resources/member.h"

namespace dohle::resources {

// The names of the listener and of the container port on api::kReplicationPort. A listener in the spec can have
// neither name.
inline constexpr std::string_view kInterBrokerListenerName = "INTER_BROKER";
inline constexpr std::string_view kInterBrokerPortName = "inter-broker";

// The names of the operator's Secret volumes begin with this prefix.
inline constexpr std::string_view kSecretVolumePrefix = "dohle-secret-";

// Returns PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL.
std::string_view SecurityProtocolOf(const api::Listener& listener);

// Returns the properties for TLS, SASL, authorisation and config providers of the nodes with `role`. They always
// include the lock that keeps clients from changing those settings.
ConfigValues SecurityProperties(const ClusterContext& subject, Role role);

struct SecretMount {
  std::string volume;  // The name of the volume in the Pod.
  std::string secret;
  std::string path;  // The directory in the container.
};
// Returns the Secrets that the nodes with `role` mount, each of them once.
std::vector<SecretMount> SecretMounts(const ClusterContext& subject, Role role);

}  // namespace dohle::resources
