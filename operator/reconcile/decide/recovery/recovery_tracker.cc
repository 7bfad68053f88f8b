#include "operator/reconcile/decide/recovery/recovery_tracker.h"

#include <algorithm>
#include <utility>

#include "lib/recovery/proposal.h"
#include "operator/reconcile/common/plan_id.h"

namespace dohle::reconcile {
namespace {

bool AreAllMembersEmpty(const RecoveryInput& input) {
  std::set<int32_t> empty;
  for (const recovery::Report& node : input.reports) {
    if (node.end_offset > 0 || node.leads) return false;
    empty.insert(node.node);
  }
  return std::ranges::includes(empty, input.members);
}

}  // namespace

RecoveryState RecoveryTracker::Update(const RecoveryInput& input) {
  FollowRequest(input);
  RecoveryState state = Propose(input);
  if (request_ && state.status.plan.empty()) {
    state.status.phase = "Recovering";
    state.status.message = fmt::format("Node {} is rebuilding the metadata quorum.", request_->survivor);
  }
  state.request = request_;
  state.status.request = request_ ? Encode(*request_) : "";
  state.status.generation = generation_;
  return state;
}

void RecoveryTracker::FollowRequest(const RecoveryInput& input) {
  generation_ = std::max(generation_, input.stored.generation);
  const std::optional<recovery::Request> stored = recovery::ParseRequest(input.stored.request);
  if (stored && (!request_ || stored->generation > request_->generation)) request_ = stored;
  if (!request_) return;
  approved_generation_ = std::max(approved_generation_, request_->generation);
  bool has_leader = false, survivor_moved_on = false;
  for (const recovery::Report& node : input.reports) {
    if (node.generation() >= request_->generation) generation_ = std::max(generation_, request_->generation);
    has_leader = has_leader || node.leads;
    if (node.node == request_->survivor) survivor_moved_on = node.end_offset != request_->end_offset;
  }
  // Do not withdraw the request just because the old quorum has a leader again. A survivor that does not
  // respond may already have carried it out, and would later overwrite whatever the old quorum has
  // acknowledged. The survivor must also report that its log has changed.
  if (generation_ >= request_->generation || (has_leader && survivor_moved_on)) request_.reset();
}

RecoveryState RecoveryTracker::Propose(const RecoveryInput& input) {
  const std::string previous = std::exchange(plan_, "");
  if (input.reports.empty()) return {};
  if (input.formed && AreAllMembersEmpty(input)) {
    request_.reset();
    return {.status = {.message = "No running node has the metadata, so the quorum cannot be rebuilt. The "
                                  "Cluster's condition Degraded names the next step."},
            .metadata_lost = true};
  }
  const StatusOr<recovery::Proposal> proposal =
      recovery::Propose(input.reports, input.members, std::max(approved_generation_, generation_));
  if (!proposal.ok()) return {.status = {.message = std::string(Message(proposal.status()))}};
  const recovery::Request& next = proposal->request;
  // Another plan is needed only if the approved survivor is lost too, or if a better one has appeared.
  if (request_ && request_->directory == next.directory && request_->end_offset == next.end_offset) return {};
  plan_ = PlanIdOf(input.cluster_uid + Encode(next));
  if (plan_ != previous) plan_since_ms_ = input.now_ms;
  const int64_t delay_ms = proposal->silent.empty() ? kProposalDelayMs : kSilentNodeProposalDelayMs;
  if (plan_ != input.stored.plan && input.now_ms - plan_since_ms_ < delay_ms) {
    return {
        .status = {.phase = "Observing",
                   .message = "The metadata quorum lacks a majority, but its nodes may only be restarting."}};
  }
  if (input.approved != plan_) {
    const bool only_down = proposal->may_return && std::ranges::includes(input.intact, proposal->silent);
    return {.status = {.phase = only_down ? "Observing" : "Proposed",
                       .plan = plan_,
                       .message = proposal->description},
            .may_return = proposal->may_return};
  }
  request_ = next;
  return {};
}

}  // namespace dohle::reconcile
