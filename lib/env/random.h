// The interface to random numbers, which has a real and a simulated implementation. The methods may be called
// from any thread.
#pragma once

#include <cstdint>

#include "lib/base/uuid.h"

namespace dohle::env {

class Random {
 public:
  virtual ~Random() = default;
  // Returns 64 uniformly distributed bits. They are not suitable for cryptography.
  virtual uint64_t Next() = 0;

  // Returns a uniformly distributed number in [0, bound). `bound` must be positive.
  uint64_t Below(uint64_t bound) { return Next() % bound; }
  // Returns a new id for a topic, directory or cluster.
  Uuid NextUuid();
};

}  // namespace dohle::env
