// Formats stored objects for the output of kubectl-dohle. The functions are pure and accept any JSON. Missing
// text is shown as "-" if it is a table cell, the whole value of a summary line, or the action or
// object of a plan step. Most other missing text, such as the reason of a condition, is left empty.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "operator/k8s/json.h"

namespace dohle::plugin {

// Returns a summary of the Cluster, followed by its brokers, its dedicated controllers and its plan. It
// begins with warnings if the status is stale at the Unix time `now_ms`.
std::string StatusText(const k8s::Json& cluster, int64_t now_ms);
// Returns a text such as "2 of 3 ready, 3 desired".
std::string BrokerCountText(const k8s::Json& cluster);
// Returns the nodes that the user has stopped, such as "nodes 1, 2" or "all brokers", or an empty string.
std::string StoppedText(const k8s::Json& cluster);
// Returns what it means that the plan is empty, which it also is if the operator could not make one.
std::string_view EmptyPlanText(const k8s::Json& cluster);
// Returns the numbered steps in the Cluster's status.plan. Unlike StatusText(), it omits no detail.
std::string PlanText(const k8s::Json& cluster);

// Returns `objects` as a JSON List that users can share. Removes managedFields. Redacts strings and numbers
// whose key suggests a secret (passwords, JAAS configuration, tokens and private keys) in maps, in
// environment variables, in properties files and in JSON inside strings. Also redacts the digests of such
// values.
std::string ReportText(std::vector<k8s::Json> objects);

}  // namespace dohle::plugin
