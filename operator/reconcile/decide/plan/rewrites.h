// A mutating admission webhook can store an object with other values than the operator requested. This file
// calls that a rewrite. If the operator treated a rewrite as drift, it would update or recreate the object
// forever.
//
// The operator therefore never repeats a request just because the stored result differs. Each Pod has an
// annotation with the settings that were requested, and each claim has annotations with the requested class
// and size. The planners compare the spec with those annotations, and the status names the differences. The
// annotations do not help if an update was rewritten, or if the webhook changed the annotations themselves.
// RewriteTracker covers those two cases.
//
// The code performs no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "operator/reconcile/decide/plan/planned_step.h"

namespace dohle::reconcile {

// Describes how the labels and annotations by which the operator recognises a Pod differ in `stored`, or returns nothing.
std::optional<std::string> RewrittenPodRecords(const k8s::Json& requested, const k8s::Json& stored);

// Describes how the class or the size of a claim differs in `stored`, or returns nothing.
std::optional<std::string> RewrittenVolume(const k8s::Json& requested, const k8s::Json& stored);

// Remembers the requests that admission has rewritten. The state is only in memory, so each such request is
// repeated once after the operator restarts. Use one tracker for each Cluster. The class is not thread-safe.
class RewriteTracker {
 public:
  // Records that Kubernetes has responded to `apply` with the object `stored`.
  void OnApplied(const ApplyObject& apply, const k8s::Json& stored);

  // Removes an update from `plan` if the same update was rewritten last time, and the object has not changed
  // since. The update is still tried once a minute, because the admission policy may have changed. Also
  // blocks a restart that would request the same settings with which the running Pod was created and then
  // rewritten. `now_ms` is a monotonic time.
  void Hold(const LiveObjects& live, int64_t now_ms, PlannedSteps* plan);

  // Returns the message for the condition DiffersFromSpec, or "" if all objects are as requested.
  std::string Warning(std::span<const DesiredObject> desired, const LiveObjects& live,
                      const Nodes& nodes) const;

 private:
  struct Rewrite {
    std::shared_ptr<const k8s::Json> request, stored;
    std::string difference;
    std::optional<int64_t> held_since_ms;
  };

  // The keys are the results of ObjectText().
  std::map<std::string, Rewrite> updates_, created_pods_;
};

}  // namespace dohle::reconcile
