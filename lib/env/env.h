// Env bundles the interfaces to time, randomness, disk, network and threads. main() passes the real
// implementations to the components, and a test can pass simulated ones.
#pragma once

#include <vector>

#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/env/random.h"
#include "lib/env/transport.h"

namespace dohle::env {

// Env owns nothing. The objects that it refers to must outlive all of their users.
struct Env {
  Clock& clock;
  Random& random;
  FileSystem& file_system;
  Transport& transport;
  BlockingPool& blocking_pool;
  std::vector<Executor*> executors;  // There is at least one executor.
  // An executor for long computations, which would delay the connections of the other executors. May be null.
  Executor* background_executor = nullptr;
};

}  // namespace dohle::env
