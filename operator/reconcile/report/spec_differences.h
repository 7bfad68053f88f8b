// Reports where a working Cluster differs from its spec, in the condition DiffersFromSpec and in events. The condition
// exists only while there is something to report, and it affects neither the phase nor the other conditions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/condition.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/report/cluster_observation.h"

namespace dohle::reconcile {

struct SpecDifference {
  std::string_view reason;
  std::string message;
  bool is_warning = true;  // False if the difference ends without the user's help.
};

// Returns the differences, with the most important one first. The function is pure.
std::vector<SpecDifference> FindDifferences(const ClusterObservation& observation);

// Sets or removes the condition. It has the reason of the first difference and the messages of all. `now_ms` is the
// wall-clock time. The function is pure.
void SetDifferences(const ClusterResource& cluster, const std::vector<SpecDifference>& differences,
                    int64_t now_ms, std::vector<api::Condition>* conditions);

// Emits an event for each of the `differences` that is new. `reported` holds the messages of the previous
// call, and a difference is new if its message is not among them. The function then replaces `reported` with
// the current messages. It must be called on the executor of `events`.
void EmitDifferences(const ClusterResource& cluster, const std::vector<SpecDifference>& differences,
                     std::string* reported, EventSink* events);

}  // namespace dohle::reconcile
