// Chooses the logs that the background flush syncs next. The function is pure.
//
// Kafka leaves flushing to the operating system, so after a crash it has to read everything since the last
// segment roll. Dohle keeps recovery short by limiting the size and the age of each log's unflushed data, and
// the total size over all logs.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace dohle::storage {

struct UnflushedLog {
  size_t id = 0;                   // An identifier that the caller chooses.
  uint64_t bytes = 0;              // The number of unflushed bytes.
  int64_t age_ms = 0;              // The age of the unflushed data.
  int64_t max_age_ms = INT64_MAX;  // The topic's flush.ms.
};

struct FlushLimits {
  uint64_t log_bytes = 64 << 20;     // The limit for the unflushed bytes of one log.
  uint64_t total_bytes = 256 << 20;  // The limit for the unflushed bytes of all logs together.
  int64_t age_ms = 60'000;           // The limit for the age of unflushed data.
};

// Returns the ids of the logs to flush, largest first. The result contains every log that has reached its
// size or age limit, and the largest logs until the remaining total is within `limits.total_bytes`. If a log has
// reached `limits.age_ms`, it also contains the logs that have reached three quarters of that age.
std::vector<size_t> PlanBackgroundFlush(std::span<const UnflushedLog> logs, const FlushLimits& limits);

}  // namespace dohle::storage
