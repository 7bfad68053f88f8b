// Lets tests observe how much memory the connections of a server hold.
#pragma once

#include <cstdint>

#include "broker/server/network/kafka_server.h"

namespace dohle::server {

// Returns the usage of all memory budgets of `server` together, in bytes.
inline uint64_t UsedMemoryBytes(const KafkaServer& server) {
  int64_t bytes = 0;
  for (const MemoryPoolSample& pool : server.MemoryPools()) bytes += pool.used_bytes;
  return static_cast<uint64_t>(bytes);
}

}  // namespace dohle::server
