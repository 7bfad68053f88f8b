// The topics of the tiering workload, and the state that its clients share. Each topic has one partition, and at most one
// reason to lose records, so that every change of its log start offset can be checked.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/control.h"
#include "tests/sim/history.h"
#include "tests/sim/scenario.h"

namespace dohle::sim::tiering {

inline constexpr char kKept[] = "kept";          // It keeps all records.
inline constexpr char kRecalled[] = "recalled";  // It keeps all records, but is recalled and tiered again.
inline constexpr char kTrimmed[] = "trimmed";    // It gets DeleteRecords requests.
inline constexpr char kSized[] = "sized";        // It keeps kRetentionBytes.
inline constexpr char kTimed[] = "timed";        // It keeps records for kRetentionMs.
inline constexpr char kToggled[] = "toggled";    // Its tiering is disabled with deletion, and enabled again.
inline constexpr char kUnclean[] = "unclean";    // It has two replicas, and allows unclean elections.
inline constexpr std::array kCheckedTopics{kKept, kRecalled, kTrimmed, kSized, kTimed, kToggled, kUnclean};
inline constexpr char kRecreated[] =
    "recreated";  // It is deleted and created again. Its records are not checked.

inline constexpr int64_t kRetentionBytes = 6000;
inline constexpr int64_t kRetentionMs = 90'000;

inline TopicPartition PartitionOf(std::string topic) { return {std::move(topic), PartitionIndex(0)}; }

// The clients run on the first executor of `env`, and this object must outlive them.
struct Workload {
  // Returns the number of records that have been sent to `topic`, which no offset can exceed.
  int64_t SentTo(const std::string& topic) const {
    int64_t records = 0;
    for (const SentBatch& batch : history.batches())
      records += batch.partition.topic == topic ? batch.count : 0;
    return records;
  }
  // Returns a random number from 0 to `limit`.
  int64_t UpTo(int64_t limit) const {
    return static_cast<int64_t>(env.random.Below(static_cast<uint64_t>(limit) + 1));
  }

  Cluster& cluster;
  env::Env& env;
  History history;
  Control control;
  TieringCounts counts;
  std::map<std::string, TopicId> topic_ids;
  // The offset of each topic below which the administrator may have deleted the records.
  std::map<std::string, int64_t> deletable;
  int64_t latest_clock_ms = 0;  // The latest time that the wall clock of any broker has shown.
};

}  // namespace dohle::sim::tiering
