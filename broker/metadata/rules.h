// Switches for the individual safety rules of the metadata quorum. Tests disable one rule at a time to prove
// that the cluster simulation detects the resulting bug (tests/sim/sim_rules_test.cc). Only tests may disable
// a rule, and they must do so before any node starts.
#pragma once

#include "broker/raft/rules.h"

namespace dohle::metadata {

inline constinit raft::RaftRules g_rules;

}  // namespace dohle::metadata
