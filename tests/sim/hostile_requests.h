// Generates the requests of the simulation's hostile client (see hostile_client.h).
#pragma once

#include <cstdint>
#include <string>

#include "lib/env/clock.h"
#include "lib/env/random.h"

namespace dohle::sim {

// Each function returns the bytes of one request with its size prefix. Some requests are valid, some carry
// extreme values, and some are damaged after they were encoded. The class is not thread-safe.
class HostileRequests {
 public:
  // Both arguments must outlive this object.
  HostileRequests(env::Random& random, const env::Clock& clock) : random_(random), clock_(clock) {}

  // Returns a request of the kind that clients send to a broker.
  std::string ForBroker();
  // Returns a request of the kind that other nodes send to a controller.
  std::string ForController();

 private:
  env::Random& random_;
  const env::Clock& clock_;
};

}  // namespace dohle::sim
