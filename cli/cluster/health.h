// Declares `cluster health`, and the rules by which it judges a cluster.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster/cluster_state.h"
#include "lib/kafka/loss.h"

namespace dohle::cli {

// The state of a cluster. A part that could not be read is empty.
struct HealthObservation {
  BrokerRegistry registry;
  kafka::client::QuorumDescription quorum;
  PartitionStates partitions;
  ReassignmentStates reassignments;
  std::vector<BrokerDirectory> directories;
  std::vector<kafka::Loss> losses;
};

struct HealthProblem {
  std::string_view kind;  // A stable name for scripts, such as "offline_partitions".
  std::string text;
};

// Returns the problems, beginning with the likely causes. The function is pure.
std::vector<HealthProblem> FindHealthProblems(const HealthObservation& observation);

std::vector<CommandSpec> HealthCommands();

}  // namespace dohle::cli
