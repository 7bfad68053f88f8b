// Collects the switches for the rules that keep a cluster from losing records. The product always runs with
// all rules enabled. The simulations disable one at a time, to prove that they detect the resulting
// bug (tests/sim/sim_rules_test.cc and tests/product/README.md).
#pragma once

#include "broker/archive/catalog/rules.h"
#include "broker/controller/rules.h"
#include "broker/coordinator/state/group_config.h"
#include "broker/coordinator/state/transaction_rules.h"
#include "broker/raft/rules.h"
#include "broker/replica/isr/rules.h"
#include "broker/share/delivery/rules.h"

namespace dohle {

struct SafetyRules {
  raft::RaftRules quorum;
  controller::ControllerRules controller;
  replica::ReplicationRules replication;
  coordinator::TransactionRules transactions;
  coordinator::ConsumerGroupRules consumer_groups;
  archive::ArchiveRules archive;
  share::DeliveryRules share_delivery;
};

}  // namespace dohle
