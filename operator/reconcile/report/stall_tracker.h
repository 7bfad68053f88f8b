// Finds the stalled steps of a plan, so that the status can report them. A step is stalled if it has been
// failing, or has waited without progress, for kMaxSilentMs. A planner can therefore mark any obstacle as
// brief, and needs no timer of its own in case the obstacle lasts.
//
// A step may only be waiting for the steps before it, so the timer of all waiting steps restarts whenever the
// plan makes progress. The plan makes progress if a step leaves it, if a step gets an obstacle that it has
// not had before, or if less data remains to be copied. A step or an obstacle that keeps coming back counts
// only the first time. A step that keeps failing is stalled even if the other steps make progress.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/reconcile/common/failure_timer.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

// Use one tracker for each Cluster. It is not thread-safe. All times are on one monotonic clock.
class StallTracker {
 public:
  // Records the result of an attempt to execute `step`.
  void OnAttempt(const PlannedStep& step, const Status& result, int64_t now_ms);

  // Returns the stalled steps of `observed.plan`, beginning with the failed ones. It omits the steps whose wait is
  // intended, and those that need the user, because the status shows them at once.
  std::vector<StalledStep> Observe(const ClusterObservation& observed, int64_t now_ms);

 private:
  // Follows one kind of remaining work, such as the copies of replicas.
  class Backlog {
   public:
    // Returns true if less work remains than before. Work that returns again and again counts only once.
    bool Shrinks(int64_t items, int64_t bytes, int64_t now_ms);

   private:
    int64_t most_items_ = 0, fewest_items_ = 0;
    int64_t fewest_bytes_ = 0, fewest_bytes_ms_ = 0;
  };

  // Both return true if the observation shows progress.
  bool ObserveSteps(const ClusterObservation& observed, int64_t now_ms);
  bool ObserveBacklogs(const ClusterObservation& observed, int64_t now_ms);

  std::map<std::string, int64_t> planned_since_ms_;
  std::map<std::string, FailureTimer> attempts_;
  std::set<std::string> finished_;   // The steps that have left the plan since it was last empty.
  std::set<std::string> obstacles_;  // The obstacles of all steps since one of them last finished.
  std::array<Backlog, 3> backlogs_;
  int64_t waited_ms_ = 0;  // The time without progress, apart from intended waits.
  std::optional<int64_t> observed_ms_;
};

// Returns the sentences for a condition or an event, which name the first few distinct causes. `stalled` must not be
// empty.
std::string StallMessage(const std::vector<StalledStep>& stalled);
// Returns the reason for a condition or an event whose message is StallMessage(stalled).
std::string_view StallReason(const std::vector<StalledStep>& stalled);

}  // namespace dohle::reconcile
