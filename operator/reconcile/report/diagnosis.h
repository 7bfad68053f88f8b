// Finds the problems of a Cluster, and ranks the causes before their symptoms. The conditions are
// derived from this one list (see cluster_status.h). All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/observed.h"
#include "operator/reconcile/report/cluster_observation.h"
#include "operator/reconcile/report/cluster_summary.h"

namespace dohle::reconcile {

struct ClusterProblem {
  std::string_view reason;  // It may refer to a string in the observation.
  std::string message;      // Names the cause and the next step.
  // Marks a problem that usually clears within seconds. It degrades the Cluster only after the grace period.
  bool transient = false;
  // True if clients cannot write to some partition. The Cluster is then not Ready, even in the grace period.
  bool stops_writes = false;
  // If clients cannot write, the Degraded condition normally appends the message about that outage to the
  // message about its cause. This flag prevents that. Set it if `message` already explains the consequences,
  // and the general advice for an outage would mislead.
  bool self_contained = false;
};

struct Diagnosis {
  api::Observed<ClusterSummary> summary;
  bool catches_up = false;               // True if replicas lag, but only on brokers that have just started.
  std::vector<ClusterProblem> problems;  // The problem that should be solved first comes first.
};

// `now_ms` is the wall-clock time. `observation` must outlive the result.
Diagnosis Diagnose(const ClusterObservation& observation, int64_t now_ms);

// Returns text such as "3 of 3 brokers" or "3 of 3 brokers and 2 of 3 controllers".
std::string ReadyCountText(const ClusterObservation& observation);

}  // namespace dohle::reconcile
