// Kubernetes never moves a running Pod, so two brokers that share a Node after a drain would stay together. The
// operator therefore restarts one of them when another Node is free, and the scheduler places the new Pod.
//
// A Node is "free" for a Pod if it runs at least two fewer Pods of the same Cluster and role than the Pod's
// own Node does. Each move to a free Node spreads the Pods more evenly, so the moves eventually end.
//
// The scheduler may still choose another Node, which could cause endless restarts. The new Pod therefore
// records in an annotation which Node was free when it was created. As long as that Node stays free, the
// operator moves no Pod away from the Node that the scheduler chose. That annotation is the only persistent
// state.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// This annotation of a Pod names a free Node that the scheduler could have chosen for it. It is cleared once
// that Node is no longer free.
inline constexpr std::string_view kFreeNodeAnnotation = "dohle.dev/free-node";

struct PodMove {
  PodState pod;
  std::string free_node;
  // True if two successive searches have found this move. Evictions are blocked after the first search, so
  // that none is still in progress when the Pod restarts after the second.
  bool confirmed = false;
};

struct Spreading {
  std::optional<PodMove> move;  // At most one Pod moves at a time.
  // For each Node that runs several Pods of one role: a sentence that explains why they cannot be spread.
  std::map<std::string, std::string> obstacles;
};

// Returns how many of `pods` have the role of `pod` and run on the Node `node`.
inline int64_t CountPeersOn(std::string_view node, const PodState& pod, std::span<const PodState> pods) {
  return std::ranges::count_if(
      pods, [&](const PodState& other) { return other.node == node && other.role() == pod.role(); });
}

// Returns true if the Node `node` is free for `pod`, which must be a scheduled Pod among `pods`.
inline bool IsFreeFor(const PodState& pod, std::string_view node, std::span<const PodState> pods) {
  return CountPeersOn(node, pod, pods) + 2 <= CountPeersOn(pod.node, pod, pods);
}

}  // namespace dohle::reconcile
