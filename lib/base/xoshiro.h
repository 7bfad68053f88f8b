// The pseudo-random number generator xoshiro256** 1.0 by Blackman and Vigna (public domain). All env::Random
// implementations and the Raft state machine use it. The class is not thread-safe.
#pragma once

#include <array>
#include <bit>
#include <cstdint>

namespace dohle {

class Xoshiro {
 public:
  // `state` must not be all zeros.
  explicit Xoshiro(const std::array<uint64_t, 4>& state) : state_(state) {}
  // Expands `seed` into the full state with SplitMix64.
  explicit Xoshiro(uint64_t seed) {
    for (uint64_t& word : state_) {
      seed += 0x9e3779b97f4a7c15;
      uint64_t z = seed;
      z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
      z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
      word = z ^ (z >> 31);
    }
  }

  uint64_t Next() {
    const uint64_t result = std::rotl(state_[1] * 5, 7) * 9;
    const uint64_t shifted = state_[1] << 17;
    state_[2] ^= state_[0];
    state_[3] ^= state_[1];
    state_[1] ^= state_[2];
    state_[0] ^= state_[3];
    state_[2] ^= shifted;
    state_[3] = std::rotl(state_[3], 45);
    return result;
  }
  // Returns a uniformly distributed number in [0, bound). `bound` must be positive.
  uint64_t Below(uint64_t bound) {
    const uint64_t next = Next();
    // The bound is usually 1 or 2, and a division would cost as much as generating the number.
    return std::has_single_bit(bound) ? next & (bound - 1) : next % bound;
  }
  // Returns a uniformly distributed number in [low, high].
  int64_t Between(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(Below(static_cast<uint64_t>(high - low) + 1));
  }
  bool Chance(double probability) { return static_cast<double>(Next() >> 11) * 0x1.0p-53 < probability; }

 private:
  std::array<uint64_t, 4> state_{};
};

}  // namespace dohle
