// Interprets the status of a Cluster for `kubectl dohle status`: whether it can be trusted, and how far the
// operator has come. The functions are pure and accept any JSON.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/k8s/json.h"

namespace dohle::plugin {

// The heartbeat in the status comes from the operator's clock, but the API server records on its own clock when it was
// written. Returns `cluster` with that time on the local clock, which the next two functions then use. `offset_ms` is
// k8s::Client::ServerClockOffsetMs(). If either is unknown, as in local mode, the clocks are assumed to agree.
k8s::Json WithLocalHeartbeat(k8s::Json cluster, std::optional<int64_t> offset_ms);

// Returns one warning for each reason why the status may be out of date at the Unix time `now_ms`. The
// warnings depend only on the Cluster, so they also work for users who cannot see the operator's namespace.
// Their texts do not change as time passes.
std::vector<std::string> StalenessWarnings(const k8s::Json& cluster, int64_t now_ms);

// Returns `cluster` with everything that describes its health made unknown, if the operator has stopped
// confirming the status. Otherwise returns it unchanged.
k8s::Json WithoutStaleValues(k8s::Json cluster, int64_t now_ms);

struct ProgressBar {
  std::string operation;  // The name of the operation for people, such as "Rolling restart".
  int percent = 0;
  std::string text;  // The bar and its figures, such as "[######--------------] 33%, 1 of 3 restarts".
};
// Returns the bar for status.progress, or nothing if no long operation is in progress.
std::optional<ProgressBar> ProgressBarOf(const k8s::Json& cluster);

}  // namespace dohle::plugin
