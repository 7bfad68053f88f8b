// RecoveryTracker follows the recovery of one Cluster's metadata quorum. A recovery rebuilds the quorum from
// the log of one node, called the survivor. It has these phases:
// - Observing: The quorum lacks a majority, but the missing nodes may only be restarting, or are down with
//   intact volumes. In the second case, the status already has a plan id, which a user can approve who knows
//   that these nodes will not return.
// - Proposed: The proposed recovery has stayed the same for a while, and its plan id waits for approval.
// - Recovering: The user has approved the plan, and the survivor has not carried it out yet.
//
// The plan id is derived from the number of the recovery (its generation) and from the survivor's log, so an
// approval never matches a later recovery. The status stores the approved request, so another operator
// process can continue. The class performs no I/O and is not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/env/task.h"
#include "lib/env/transport.h"
#include "lib/recovery/messages.h"
#include "operator/api/cluster.h"

namespace dohle::reconcile {

// Works like recovery::FetchReports().
using QuorumReportFetcher = std::function<env::Task<std::vector<recovery::Report>>(
    std::vector<env::Endpoint>, std::function<Status(size_t)> admit)>;

// A recovery is proposed to the user only after the proposal has stayed the same for this long. The second
// value applies if some nodes do not respond.
inline constexpr int64_t kProposalDelayMs = 3'000, kSilentNodeProposalDelayMs = 30'000;

struct RecoveryInput {
  std::string cluster_uid;
  api::QuorumRecoveryStatus stored;       // The Cluster's status, which may be outdated.
  std::string approved;                   // The value of the annotation dohle.dev/approve.
  std::vector<recovery::Report> reports;  // It is empty if the nodes were not asked.
  std::set<int32_t> members;
  std::set<int32_t> intact;  // The members that have volumes, none of which is known to be lost or damaged.
  bool formed = false;       // True if the quorum has ever had a leader.
  int64_t now_ms = 0;        // It may come from any monotonic clock.
};

struct RecoveryState {
  api::QuorumRecoveryStatus status;
  std::optional<recovery::Request> request;  // The approved request, while it can still take effect.
  bool may_return = false;                   // See recovery::Proposal.
  // True if the quorum had formed, and every member reports that it has no metadata.
  bool metadata_lost = false;
};

class RecoveryTracker {
 public:
  RecoveryState Update(const RecoveryInput& input);

 private:
  void FollowRequest(const RecoveryInput& input);
  RecoveryState Propose(const RecoveryInput& input);

  int64_t generation_ = 0;  // The generation of the last finished recovery.
  // The highest generation that was ever approved, even if its request was later withdrawn.
  int64_t approved_generation_ = 0;
  std::optional<recovery::Request> request_;
  std::string plan_;
  int64_t plan_since_ms_ = 0;
};

}  // namespace dohle::reconcile
