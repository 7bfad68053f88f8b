// A simulated client that reassigns partitions to random brokers (KIP-455), and sometimes cancels a
// reassignment.
#pragma once

#include <vector>

#include "tests/sim/client.h"
#include "tests/sim/producer.h"

namespace dohle::sim {

struct ReassignerOptions {
  std::vector<TopicPartition> partitions;  // The partitions that may be reassigned.
  int32_t brokers = 1;                     // The number of brokers, whose ids start at 1.
};

class Reassigner {
 public:
  Reassigner(env::Env& env, std::vector<env::Endpoint> brokers, Control& control, ReassignerOptions options);
  // Sends requests until `control.stopping` is set.
  env::Task<void> Run();

 private:
  // Returns two or three distinct broker ids in random order.
  std::vector<int32_t> DrawReplicas();

  env::Env& env_;
  Client client_;
  Control& control_;
  const ReassignerOptions options_;
};

}  // namespace dohle::sim
