// A deterministic pseudo-random number generator (SplitMix64; Steele, Lea and Flood 2014). The same seed
// always produces the same sequence. The class is not thread-safe.
#pragma once

#include <cstdint>

namespace dohle::raft {

class Chance {
 public:
  explicit Chance(uint64_t seed) : state_(seed) {}

  uint64_t Next() {
    state_ += 0x9E3779B97F4A7C15ull;
    uint64_t z = state_;
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9ull;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EBull;
    return z ^ (z >> 31);
  }
  // Returns a uniformly distributed number in [0, n), or 0 if `n` is not positive.
  int64_t Below(int64_t n) { return n <= 1 ? 0 : static_cast<int64_t>(Next() % static_cast<uint64_t>(n)); }

 private:
  uint64_t state_;
};

}  // namespace dohle::raft
