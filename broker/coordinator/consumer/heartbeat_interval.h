// Chooses the HeartbeatIntervalMs of a response. A member learns of changes only from its own heartbeats, so a
// member that takes part in a move is asked to send them more often. The function is pure.
#pragma once

#include "broker/coordinator/consumer/consumer_group.h"

namespace dohle::coordinator {

// The interval while the next step of a move is expected at any moment.
inline constexpr int32_t kShortHeartbeatIntervalMs = 50;
// The interval while the next step is expected later, but could also happen now.
inline constexpr int32_t kWaitingHeartbeatIntervalMs = 200;

// Returns the time until the next heartbeat of `member`, which is at most `normal_ms`. A member that has reached
// its target gets `normal_ms`, in constant time. When a step is more than five seconds late, the interval grows
// with the delay, so that a dead or stuck member does not keep others polling.
int32_t NextHeartbeatIntervalMs(const ConsumerGroup& group, const ConsumerMember& member,
                                env::MonotonicTime now, int32_t normal_ms);

}  // namespace dohle::coordinator
