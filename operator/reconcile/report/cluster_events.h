// Decides which events a Cluster gets. The rule is a few events for each operation: one when a stage begins,
// one when everything has finished, and one for each decision or problem that a person should know about.
// The individual steps appear in status.plan and in the operator's log. Nothing here performs I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/decide/plan/object_steps.h"
#include "operator/reconcile/report/progress.h"

namespace dohle::reconcile {

// Remembers the events that have been reported for one Cluster. It is not thread-safe.
class ClusterEventFilter {
 public:
  // Returns the events for the Cluster's new `status`, which must have the conditions Ready, Progressing and
  // Degraded. `operation` is the operation in progress, and `now_ms` is a monotonic time.
  std::vector<ResourceEvent> OnStatus(const api::ClusterStatus& status,
                                      const std::optional<Operation>& operation, int64_t now_ms);

  // Returns true if `step`, which has just been carried out, deserves an event of its own. A routine step,
  // such as the creation of a Pod, gets none during an operation, because the operation has its own events.
  // At other times it does get one, because it then repairs a change that was made outside the operator.
  bool IsWorthAnEvent(const PlannedStep& step) const;

 private:
  std::set<std::string_view> stages_;  // The kinds of operation reported since the Cluster was last idle.
  int64_t started_ms_ = 0;             // The time at which the first of them began.
  std::string problem_;                // The reason of Degraded that was reported last, or empty.
  std::optional<bool> ready_;          // The last known value of the Ready condition.
  // True if the last event has reported that only some brokers serve, so their full recovery needs an event too.
  bool recovering_ = false;
};

}  // namespace dohle::reconcile
