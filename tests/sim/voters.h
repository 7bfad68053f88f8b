// A simulated administrator of the metadata quorum (KIP-853). It removes random voters, and adds every
// controller that is not a voter, including controllers that have restarted with a new disk.
#pragma once

#include <optional>
#include <vector>

#include "lib/kafka/messages/describe_quorum_response.h"
#include "tests/sim/client.h"
#include "tests/sim/producer.h"

namespace dohle::sim {

struct QuorumAdminOptions {
  std::vector<env::Endpoint> controllers;  // The controller listeners of the nodes, starting with id 1.
  // No random voter is removed from a quorum of this size or smaller.
  size_t fewest_voters = 2;
};

class QuorumAdmin {
 public:
  QuorumAdmin(env::Env& env, std::vector<env::Endpoint> brokers, Control& control,
              QuorumAdminOptions options);
  // Changes the quorum until `control.stopping` is set.
  env::Task<void> Run();
  // Takes one step towards a quorum in which all controllers are voters. Returns true if they already are.
  env::Task<bool> RepairStep();

 private:
  using Partition = kafka::DescribeQuorumResponse::PartitionData;
  using Replica = kafka::DescribeQuorumResponse::ReplicaState;
  env::Task<std::optional<Partition>> Describe();
  env::Task<void> Add(Replica replica);
  env::Task<void> Remove(Replica replica);
  env::Task<void> RemoveAny();

  env::Env& env_;
  Client client_;
  Control& control_;
  const QuorumAdminOptions options_;
};

}  // namespace dohle::sim
