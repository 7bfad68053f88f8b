#include "operator/reconcile/status/progress.h"

#include <algorithm>

namespace dohle::reconcile {
namespace {

constexpr std::string_view kRestartOperation = "RollingRestart";

int64_t CountUnfinishedRestarts(const ClusterObservation& observed) {
  return std::ranges::count_if(observed.pods, [&](const PodState& pod) {
    return !pod.ready || std::ranges::any_of(observed.steps, [&](const PlannedStep& step) {
      return step.restart() != nullptr && step.restart()->node == pod.id;
    });
  });
}

}  // namespace

std::optional<api::ProgressStatus> NextProgress(const ClusterObservation& observed,
                                                const std::optional<api::ProgressStatus>& previous) {
  api::ProgressStatus progress;
  if (const std::optional<Operation>& operation = observed.operation) {
    progress.operation = operation->reason;
    progress.unit = operation->item;
    progress.remaining =
        operation->reason == kRestartOperation ? CountUnfinishedRestarts(observed) : operation->items_left;
    progress.remaining_bytes = operation->bytes_left;
  } else if (previous && previous->operation == kRestartOperation && !observed.cluster->spec.paused) {
    // The operation ends when the last Pods are deleted, but their nodes have not restarted yet.
    progress = *previous;
    progress.remaining = std::min(previous->remaining, CountUnfinishedRestarts(observed));
  }
  if (progress.remaining == 0) return std::nullopt;
  const bool continues =
      previous && previous->operation == progress.operation && previous->unit == progress.unit;
  progress.total = std::max(progress.remaining, continues ? previous->total : 0);
  progress.total_bytes = std::max(progress.remaining_bytes, continues ? previous->total_bytes : 0);
  return progress;
}

}  // namespace dohle::reconcile
