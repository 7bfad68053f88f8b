// Writes the three parts of the JSON snapshot that the page polls. The functions are pure, and judge nothing
// themselves. A value that is unknown is null.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/health/health.h"
#include "lib/kafka/lag/cluster_lag.h"
#include "operator/k8s/json.h"

namespace dohle::ui {

// Returns the health, the brokers and the topics. A partition is [LEADER, [REPLICA...]], which keeps the
// snapshot of a large cluster small. Unless it is healthy and at rest, a third element has its `state`, the
// replicas that are `behind`, and those that a reassignment is `adding` and `removing`.
std::string ClusterJson(const kafka::health::Observation& observation,
                        const kafka::health::Deployment& deployment);

// Returns the groups with their lag and their verdict, and with the position of their `oldest` unread record.
std::string LagJson(const kafka::lag::ClusterLag& lag);

// Returns the `explanation` of a group's verdict, and its `partitions` with their lag and their members. The partition
// that the verdict names comes first, and the others follow with the longest lag first. Of very many partitions, the
// last ones are only counted as `omitted`. The members are null if `described` is an error.
std::string GroupDetailsJson(const kafka::lag::GroupLag& lag,
                             const StatusOr<kafka::client::GroupDescription>& described);

// Returns the name and status.keyOrder of each of `topics` that belongs to the Cluster `cluster` and has that field.
std::string KeyOrderJson(const std::vector<k8s::Json>& topics, std::string_view cluster);

// Returns the phase, the plan, the zones and the conditions of `cluster` as they are known at the Unix time `now_ms`,
// and the newest of `events`, which must begin with the oldest. `key_order` is a result of KeyOrderJson().
std::string OperatorJson(const k8s::Json& cluster, const StatusOr<std::vector<k8s::Json>>& events,
                         int64_t now_ms, std::string_view key_order = "null");

// Returns the object {"error": MESSAGE}.
std::string ErrorJson(std::string_view message);

// Returns `text` as a JSON string. Invalid UTF-8 is replaced.
std::string Quoted(std::string_view text);

// Appends `element` to a JSON array whose opening bracket `out` already has.
void AppendElement(std::string_view element, std::string& out);

}  // namespace dohle::ui
