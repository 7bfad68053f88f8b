// The shared state through which a scenario controls all simulated clients.
#pragma once

#include <cstdint>

#include "absl/time/time.h"
#include "lib/env/task.h"

namespace dohle::sim {

struct Control {
  // Set by the scenario to make all clients finish.
  bool stopping = false;
  // The number of clients whose Run() has not returned yet.
  int running = 0;
  uint64_t max_pause_ms = 150;  // The longest pause of a producer between two rounds of requests.
  bool quiet = false;           // True during a quiet period, in which clients rarely send requests.
};

// Sleeps for `duration`. During a quiet period it sleeps up to 30 times as long, but stops repeating the
// sleep when the period ends or `control.stopping` is set.
env::Task<void> Pause(const Control& control, absl::Duration duration);

}  // namespace dohle::sim
