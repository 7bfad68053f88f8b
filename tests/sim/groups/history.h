// Records what the members of the simulated consumer group owned, read and committed. The members write the
// history and the checkers read it. Every start of a member's process has its own name.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/clock.h"

namespace dohle::sim::groups {

using env::MonotonicTime;

// A period in which a member owned a partition, and in which no timeout allowed the coordinator to remove the
// member. A member that has timed out may still use its partitions, which Kafka cannot prevent.
struct Tenure {
  std::string member;
  MonotonicTime from;
  MonotonicTime until;  // This instant is not part of the period.
};

// The offsets from `first` to before `end` that a member has processed.
struct ProcessedRange {
  std::string member;
  int64_t first = 0;
  int64_t end = 0;
};

// An OffsetCommit for one partition, or an OffsetFetch.
struct OffsetOperation {
  enum class Kind {
    kAcknowledgedCommit,
    kUncertainCommit,  // The commit may take effect at any later time, or never.
    kFetch,
  };
  Kind kind = Kind::kFetch;
  std::string member;
  int64_t offset = 0;
  MonotonicTime sent_at;
  MonotonicTime ended_at;
};

struct PartitionHistory {
  std::vector<Tenure> tenures;            // They are ordered by their start.
  std::vector<ProcessedRange> processed;  // They are in chronological order.
  std::vector<OffsetOperation> offsets;
};

struct GroupHistory {
  std::map<TopicPartition, PartitionHistory> partitions;
  // The violations that the workload has detected itself, such as an impossible response.
  std::vector<std::string> violations;
  // Counts the notable events for the summary of the run.
  std::map<std::string, int> events;
  // Whether the latest successful join found a consumer group rather than a classic group.
  std::optional<bool> consumer_group;
};

}  // namespace dohle::sim::groups
