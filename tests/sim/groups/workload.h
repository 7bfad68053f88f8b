// The state that all clients of the group workload share.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/env/sim/sim_world.h"
#include "tests/sim/control.h"
#include "tests/sim/groups/history.h"
#include "tests/sim/groups/topics.h"

namespace dohle::sim::groups {

inline constexpr char kGroupId[] = "members";
// Both protocols use these values. They are short, so that many members time out in one run.
inline constexpr int32_t kHeartbeatIntervalMs = 1000;
inline constexpr int32_t kRebalanceTimeoutMs = 4000;
inline constexpr int32_t kSessionTimeoutMs = 6000;

struct GroupWorkload {
  // Returns true with the given probability while the members still misbehave, and false afterwards.
  bool Misbehave(double chance) { return !settling && random.Chance(chance); }
  absl::Duration BetweenMs(int64_t shortest, int64_t longest) {
    return absl::Milliseconds(random.Between(shortest, longest));
  }

  Xoshiro& random;
  std::vector<env::Endpoint> brokers;
  // Whether all members subscribe to all topics. Otherwise subscriptions differ and change.
  bool equal_subscriptions = false;
  // Whether some members ask for the range assignor.
  bool range_assignor = false;

  GroupHistory history = {};
  KnownTopics topics = {};
  Control control = {};
  // The probability that a starting process uses the consumer protocol instead of the classic one.
  double consumer_protocol_chance = 0;
  // Set when the faults have ended. From then on, no member starts, ends, pauses or loses a response.
  bool settling = false;

  std::string group = kGroupId;
  ClientKind kind = ClientKind::kImpatient;
  int32_t heartbeat_interval_ms = kHeartbeatIntervalMs;
  int32_t rebalance_timeout_ms = kRebalanceTimeoutMs;
  int32_t session_timeout_ms = kSessionTimeoutMs;
};

}  // namespace dohle::sim::groups
