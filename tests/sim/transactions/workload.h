// The topics of the transactional workload, and the state that its clients share.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/env/env.h"
#include "tests/sim/client.h"
#include "tests/sim/control.h"
#include "tests/sim/transactions/history.h"

namespace dohle::sim {

inline constexpr char kInputTopic[] = "input";          // The writers fill it, and the copiers read it.
inline constexpr char kOutputTopic[] = "output";        // The copiers fill it.
inline constexpr char kCompactedTopic[] = "compacted";  // The writers fill it with unique keys.
// This topic has one partition, and is deleted and recreated during transactions. Its records are not tracked.
inline constexpr char kScratchTopic[] = "scratch";
inline constexpr char kCopierGroup[] = "copiers";
// The number of partitions of every other topic, including the internal ones.
inline constexpr int32_t kWorkloadPartitions = 2;

// Returns all partitions of `topics`.
inline std::vector<TopicPartition> PartitionsOf(std::initializer_list<const char*> topics) {
  std::vector<TopicPartition> partitions;
  for (const char* topic : topics) {
    for (int32_t i = 0; i < kWorkloadPartitions; ++i) partitions.push_back({topic, PartitionIndex(i)});
  }
  return partitions;
}

// Returns the partitions whose records the history tracks.
inline std::vector<TopicPartition> TrackedPartitions() {
  return PartitionsOf({kInputTopic, kCompactedTopic, kOutputTopic});
}

// The surroundings of one client. The referenced objects must outlive the client, which must be used on the
// first executor of `env`.
struct ClientContext {
  env::Env& env;
  std::vector<env::Endpoint> brokers;
  TransactionHistory& history;
  Control& control;
  ClientKind kind = ClientKind::kImpatient;

  // Returns true in one of `n` calls on average.
  bool OneIn(uint64_t n) const { return env.random.Below(n) == 0; }
  // Returns a random duration below `limit`.
  absl::Duration Below(absl::Duration limit) const {
    const auto limit_us = static_cast<uint64_t>(absl::ToInt64Microseconds(limit));
    return absl::Microseconds(static_cast<int64_t>(env.random.Below(limit_us)));
  }
  // Returns a random element of `partitions`, which must not be empty.
  TopicPartition Pick(const std::vector<TopicPartition>& partitions) const {
    return partitions[env.random.Below(partitions.size())];
  }
};

}  // namespace dohle::sim
