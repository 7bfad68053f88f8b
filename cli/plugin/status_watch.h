// Follows a Cluster for `kubectl dohle status --watch`.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "cli/plugin/watch_display.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"

namespace dohle::plugin {

struct WatchOutput {
  // Returns the current size of the terminal, or nothing if the output is not a terminal.
  std::function<std::optional<Screen>()> screen;
  // Writes and flushes a text. Returns false if the output is closed.
  std::function<bool(std::string_view)> write;
};

// Shows the status of the Cluster `name` whenever it changes or becomes stale. Returns OK when the Cluster is
// deleted or the output is closed. Returns an error if the first request fails, or if the API server later
// refuses the user. After other errors, it shows a warning and retries. The task must run on the executor of
// `client`. `client` and `clock` must outlive it.
env::Task<Status> WatchStatus(k8s::Client* client, const env::Clock* clock, k8s::ObjectName name,
                              WatchOutput output);

}  // namespace dohle::plugin
