// Runs one simulation. A seed determines the cluster, the workload and the faults. After the faults have
// ended, the scenario checks all guarantees.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/cluster.h"

namespace dohle::sim {

// Shows that runs with object storage have really used it.
struct TieringCounts {
  void Add(const TieringCounts& other) {
    chunk_reads += other.chunk_reads;
    remote_records += other.remote_records;
    bootstraps += other.bootstraps;
    recalls += other.recalls;
    damaged_chunks += other.damaged_chunks;
  }

  int64_t chunk_reads = 0;     // The requests with which brokers have downloaded records.
  int64_t remote_records = 0;  // The records that a client has read although no running node had them.
  int64_t bootstraps = 0;      // The new followers that have started above the log start offset.
  int64_t recalls = 0;         // The recalls that have completed.
  int64_t damaged_chunks = 0;  // The chunks that were damaged while the replicas had their records.
};

// Counts the restores that were completed, read by a client and checked.
struct RestoreCounts {
  int64_t total() const { return clones + topics + takeovers; }
  void Add(const RestoreCounts& other) {
    clones += other.clones;
    topics += other.topics;
    takeovers += other.takeovers;
    disturbed += other.disturbed;
    partial += other.partial;
    records += other.records;
    clean_buckets += other.clean_buckets;
  }

  int64_t clones = 0;     // The clusters that were restored to another prefix.
  int64_t topics = 0;     // The topics that were restored into a running cluster.
  int64_t takeovers = 0;  // The clusters that were restored on their own prefix.
  int64_t disturbed = 0;  // The restores of any kind during which faults were injected.
  int64_t partial = 0;    // The restores of any kind with stale partitions.
  int64_t records = 0;
  int64_t clean_buckets = 0;  // The runs that ended with the search for leaked objects.
};

// Counts what the checkers of a share group have examined.
struct QueueCounts {
  void Add(const QueueCounts& other) {
    records += other.records;
    exhausted_records += other.exhausted_records;
    unproven_records += other.unproven_records;
    deliveries += other.deliveries;
    holds += other.holds;
    deposed_deliveries += other.deposed_deliveries;
  }

  int64_t records = 0;            // The records that the group had to consume.
  int64_t exhausted_records = 0;  // The records that a consumer has seen reach the delivery limit.
  // The records that can have reached the limit only through unanswered fetches.
  int64_t unproven_records = 0;
  int64_t deliveries = 0;
  int64_t holds = 0;               // The deliveries after which the consumer has certainly held the record.
  int64_t deposed_deliveries = 0;  // The deliveries of finished records by leaders that had been replaced.
};

struct RunResult {
  std::vector<std::string> violations;
  uint64_t trace = 0;   // A hash of the run, which is identical for identical seeds.
  std::string faults;   // The injected faults, one per line.
  std::string summary;  // Statistics about the workload.
  absl::Duration simulated;
  TieringCounts tiering;
  RestoreCounts restores;
  QueueCounts queue;
};

// Whether quiet periods of several minutes occur between the faults (see faults.h).
enum class QuietPeriods { kNever, kNowAndThen };

// Runs the simulation for `seed` on a cluster of `options.nodes` brokers. The seed overrides some of the
// other options, such as the type of the quorum.
RunResult RunSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet = QuietPeriods::kNowAndThen);

}  // namespace dohle::sim
