// Decides whether a metadata quorum needs a recovery, and from which node. The function is pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/recovery/messages.h"

namespace dohle::recovery {

struct Proposal {
  Request request;
  std::set<int32_t> silent;  // The nodes that have not reported.
  bool may_return = false;   // True if the silent nodes could still complete a majority.
  std::string description;   // Several lines that describe the nodes and the possible loss.
};

// Compares the `reports` of one cluster. The survivor is the node with the newest log, even if it is no voter.
// `expected` lists the nodes that should have reported, in addition to the voters. The new generation is above
// `used_generation` and above all reported ones.
//
// Returns kFailedPrecondition, with a sentence for the user, if the quorum has a leader, if it can elect one, or
// if no node has a log. Reports describe one moment, so the caller must check that the proposal stays the same.
StatusOr<Proposal> Propose(const std::vector<Report>& reports, std::set<int32_t> expected,
                           int64_t used_generation);

}  // namespace dohle::recovery
