// Declares the ids with which a client marks its requests as monitoring.
#pragma once

#include <cstdint>

namespace dohle::kafka {

// Marks a fetch that inspects a log for diagnosis or monitoring (DEBUGGING_REPLICA_ID in Apache Kafka). The
// broker serves it like the fetch of a consumer, but Dohle does not count it as consumer traffic.
inline constexpr int32_t kDebuggingReplicaId = -2;

// Brokers do not take the offset lookups of this client id for the start position of a consumer.
inline constexpr char kMonitorClientId[] = "dohle-lag-monitor";

}  // namespace dohle::kafka
