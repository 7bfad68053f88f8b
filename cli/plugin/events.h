// Reads the events that the operator has recorded. Each task must run on the executor of `client`, and `client` must
// outlive it. The results are sorted by EventTimeMs(), with the oldest event first.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/core/report.h"
#include "operator/k8s/client.h"

namespace dohle::plugin {

// Returns the kind and the name of the event's object, such as "Topic/orders".
std::string SubjectOfEvent(const k8s::Json& event);
// Returns the Unix time at which the event last occurred, or 0 if it is unknown.
int64_t EventTimeMs(const k8s::Json& event);

// Returns the events in the namespace `ns`, or in all namespaces if that is empty. Each has the fields `regarding`
// and `note`, also if the user may read events only in the core API group.
env::Task<StatusOr<std::vector<k8s::Json>>> ListEvents(k8s::Client* client, std::string ns);

// Returns the events of the Cluster, and those of its Pods, Topics and Users. They include the events of every
// deleted Topic or User of the namespace, because an event does not name the Cluster.
env::Task<StatusOr<std::vector<k8s::Json>>> ListClusterEvents(k8s::Client* client, k8s::ObjectName cluster);

// Returns a table of `events` with their ages at the Unix time `now_ms`. The function is pure.
cli::Table EventTable(const std::vector<k8s::Json>& events, int64_t now_ms);

}  // namespace dohle::plugin
