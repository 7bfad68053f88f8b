// Switches for the individual rules that keep the controller from electing a replica that has lost records.
// Tests disable one rule at a time to prove that the cluster simulation detects the resulting bug
// (tests/sim/sim_rules_test.cc). Only tests may disable a rule, through ControllerConfig::rules.
#pragma once

namespace dohle::controller {

struct ControllerRules {
  // Only replicas in the ISR or the ELR are elected. If there is none, the partition has no leader.
  bool elect_in_sync = true;
  // A broker that shut down uncleanly is removed from the eligible leader replicas (KIP-966).
  bool unclean_shutdown_clears_elr = true;
  // A broker with a stale broker epoch can neither send requests nor join an ISR (KIP-903).
  bool check_broker_epochs = true;
  // An election that may lose committed records adds a loss to the metadata.
  bool record_election_losses = true;
  // Only a partition's current leader can set its barrier (lib/kafka/key_order.h).
  bool check_barrier_epochs = true;
};

}  // namespace dohle::controller
