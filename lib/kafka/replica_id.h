// Declares the ids with which a client marks its requests as monitoring, or as those of Dohle itself.
#pragma once

#include <cstdint>
#include <string_view>

namespace dohle::kafka {

// Marks a fetch that inspects a log for diagnosis or monitoring (DEBUGGING_REPLICA_ID in Apache Kafka). The
// broker serves it like the fetch of a consumer, but Dohle does not count it as consumer traffic.
inline constexpr int32_t kDebuggingReplicaId = -2;

// Brokers do not take the offset lookups of this client id for the start position of a consumer.
inline constexpr char kMonitorClientId[] = "dohle-lag-monitor";

// Dohle's own clients send this name of their library (KIP-511). Only they get private fields without asking for them.
inline constexpr std::string_view kDohleSoftwareName = "dohle";

}  // namespace dohle::kafka
