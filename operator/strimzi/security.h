// Converts everything that protects a Strimzi cluster: TLS, authentication, network policies and authorization.
//
// The rule is that no client may get access that it did not have before, unless the user has allowed that with
// ImportOptions::allow_plaintext. All such decisions are in this file.
#pragma once

#include <string_view>

#include "operator/strimzi/import.h"
#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// Converts the protections of `listener` into `out`, which is the listener of the Cluster. Returns false if a
// protection would be lost without permission. The listener has then been reported, and must be left out.
[[nodiscard]] bool ConvertListenerSecurity(const Field& listener, const ImportOptions& options, Json& out);

// Decides whether the import may add the open internal listener that a Cluster needs, because none of
// `listeners` has become one. Reports the decision, which is an error if it would bypass a protection.
void ReviewAddedListener(const Field& listeners, const ImportOptions& options);

// Converts the authorization and the certificate authorities in the `spec` of a Kafka resource into `out`, which
// is the spec of the Cluster.
void ConvertClusterSecurity(const Field& spec, const ImportOptions& options, Json& out);

// Returns true if the broker property `key` concerns security, so that it must not be copied.
bool IsSecurityProperty(std::string_view key);

}  // namespace dohle::strimzi
