// Checks the safety of the metadata quorum by reading the files on the simulated nodes' disks.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/raft/types.h"
#include "tests/sim/cluster.h"

namespace dohle::sim {

// Samples the `quorum-state` file of every node. It records a violation if one epoch has two leaders, or if a
// node returns to an older epoch.
class QuorumLeaderChecker {
 public:
  // Reads the file of each running node. The scenario calls this function periodically.
  void SampleLeaders(Cluster& cluster);
  // Checks one observed state. `host` must be a new name after the node's disk has been replaced.
  void RecordLeader(const std::string& host, const raft::ElectionState& seen);
  const std::vector<std::string>& violations() const { return violations_; }
  size_t leaders() const { return leaders_.size(); }

 private:
  struct Leader {
    NodeId id;
    std::string seen_at;
  };
  std::map<LeaderEpoch, Leader> leaders_;
  std::map<std::string, LeaderEpoch> epochs_;    // The highest epoch of each host.
  std::map<std::string, std::string> contents_;  // The last observed file content of each host.
  std::vector<std::string> violations_;
};

// The records of one node's snapshots, by file name.
struct NodeSnapshots {
  std::string host;
  int64_t log_start_offset = 0;  // The base offset of the first batch in the node's metadata log.
  std::map<std::string, std::vector<std::string>> files;
};
std::vector<NodeSnapshots> ReadSnapshots(Cluster& cluster);
// Checks that every log that starts above offset 0 has a snapshot that reaches its start, and that snapshots
// with the same name have the same records on all nodes. Returns a description of the first violation, or an
// empty string if there is none.
std::string Difference(const std::vector<NodeSnapshots>& nodes);

}  // namespace dohle::sim
