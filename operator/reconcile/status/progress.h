// Computes status.progress, from which `kubectl dohle status` draws its progress bars. The function is pure.
#pragma once

#include <optional>

#include "operator/api/cluster.h"
#include "operator/reconcile/status/cluster_observation.h"

namespace dohle::reconcile {

// Returns the progress of `observed.operation`, or nothing if there is no operation with countable work.
// `previous` is the progress in the previous status. It supplies the totals, which therefore survive a restart
// of the operator. A restart counts as finished only when its node is ready again.
std::optional<api::ProgressStatus> NextProgress(const ClusterObservation& observed,
                                                const std::optional<api::ProgressStatus>& previous);

}  // namespace dohle::reconcile
