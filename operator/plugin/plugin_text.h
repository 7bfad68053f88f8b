// Formats stored objects for the output of kubectl-dohle. The functions are pure and accept any JSON. A
// missing text field is shown as "-".
#pragma once

#include <string>
#include <vector>

#include "operator/k8s/json.h"

namespace dohle::plugin {

// Returns a summary of the Cluster, followed by its brokers, its dedicated controllers and its plan.
std::string StatusText(const k8s::Json& cluster);
// Returns the numbered steps in the Cluster's status.plan.
std::string PlanText(const k8s::Json& cluster);

// Returns `objects` as a JSON List that users can share. Removes managedFields. Redacts strings and numbers
// whose key suggests a secret (passwords, JAAS configuration, tokens and private keys) in maps, in
// environment variables, in properties files and in JSON inside strings. Also redacts the digests of such
// values.
std::string ReportText(std::vector<k8s::Json> objects);

}  // namespace dohle::plugin
