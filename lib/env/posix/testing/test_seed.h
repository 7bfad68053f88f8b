// The seed for a test that draws random numbers.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <initializer_list>

namespace dohle::env {

// Returns DOHLE_SEED, which repeats one test, or else DOHLE_FIRST_SEED, which gives a whole test run new
// seeds. Returns 1 if neither variable is set, so that every run does the same work by default.
inline uint64_t TestSeed() {
  for (const char* name : {"DOHLE_SEED", "DOHLE_FIRST_SEED"}) {
    if (const char* seed = std::getenv(name)) return std::strtoull(seed, nullptr, 10);
  }
  return 1;
}

}  // namespace dohle::env
