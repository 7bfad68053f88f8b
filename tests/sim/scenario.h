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
  }

  int64_t chunk_reads = 0;     // The requests with which brokers have downloaded records.
  int64_t remote_records = 0;  // The records that a client has read although no running node had them.
  int64_t bootstraps = 0;      // The new followers that have started above the log start offset.
  int64_t recalls = 0;         // The recalls that have completed.
};

struct RunResult {
  std::vector<std::string> violations;
  uint64_t trace = 0;   // A hash of the run, which is identical for identical seeds.
  std::string faults;   // The injected faults, one per line.
  std::string summary;  // Statistics about the workload.
  absl::Duration simulated;
  TieringCounts tiering;
};

// Whether quiet periods of several minutes occur between the faults (see faults.h).
enum class QuietPeriods { kNever, kNowAndThen };

// Runs the simulation for `seed` on a cluster of `options.nodes` brokers. The seed overrides some of the
// other options, such as the type of the quorum.
RunResult RunSeed(uint64_t seed, ClusterOptions options, QuietPeriods quiet = QuietPeriods::kNowAndThen);

}  // namespace dohle::sim
