// Special values of the replica id in a Fetch request.
#pragma once

#include <cstdint>

namespace dohle::kafka {

// Marks a fetch that inspects a log for diagnosis or monitoring (DEBUGGING_REPLICA_ID in Apache Kafka). The
// broker serves it like the fetch of a consumer, but Dohle does not count it as consumer traffic.
inline constexpr int32_t kDebuggingReplicaId = -2;

}  // namespace dohle::kafka
