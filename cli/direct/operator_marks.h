// Finds out from the brokers whether the operator manages an object, for a user who has no access to Kubernetes.
#pragma once

#include <string>
#include <string_view>

#include "cli/core/session.h"

namespace dohle::cli {

// Returns the sentence that Target::ManagerOf() describes, and blocks. The brokers know the Users, and they know that
// they belong to a Cluster if it has internal TLS. Nothing marks a managed topic. The result is also empty if the
// brokers are Apache Kafka's, or if the caller may not read their settings.
std::string ManagerKnownToBrokers(Session& session, Managed kind, std::string_view name);

}  // namespace dohle::cli
