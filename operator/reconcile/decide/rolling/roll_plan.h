// Plans the next step of a rolling restart: which nodes restart now, and why the others wait. A "wave" is a
// set of nodes that restart at the same time. A wave of brokers is as large as the partitions and the quorum
// allow (see wave.h). Dedicated controllers restart one at a time.
//
// The functions are pure and derive all progress from the observed state, so a restarted operator continues
// where the previous one stopped.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/plan/planned_step.h"

namespace dohle::reconcile {

struct RollNode : PodState {
  bool restart = false;   // True if the Pod differs from the desired state and needs a restart.
  bool changing = false;  // True if the operator has changed the Pod but has not observed the change yet.
  bool first = false;     // True if the node restarts before the other ready nodes that need a restart.
  // True if the node must not be restarted early for being unready (see proven_revision.h).
  bool keep = false;
};

struct RollLimits {
  // The maximum number of serving brokers in one wave. A wave of nodes that are already down can be larger.
  int32_t max_unavailable = 1;
  // True if the role has further members without a Pod, such as fenced brokers. They may still have replicas.
  bool has_stopped_members = false;
  // The rolling restart is reported as halted if a node is not ready for this long.
  int64_t ready_timeout_ms = 600'000;
  // After the last wave, leadership is returned to the brokers that became ready within this time.
  int64_t leader_restore_window_ms = 600'000;
};

struct RollPlan {
  std::vector<NodeId> wave;  // The nodes to restart now, in this order.
  Intent intent = Intent::kRestart;
  // False if no node of `wave` is known to serve, or if `wave` is the cluster's only broker.
  bool serves = true;
  std::string wave_reason;  // The reason why these brokers were chosen, or "" for controllers.
  std::string wait_reason;  // The reason why the remaining nodes may not restart yet.
  // The partitions (topic and index) whose preferred leader must be elected before the next wave starts. Such
  // elections also follow the last wave.
  std::vector<std::pair<std::string, int32_t>> preferred_elections;
  // A problem that must be resolved before the rolling restart can continue, or "" if there is none. The
  // caller must restart `wave` even if this is set, because restarting an unready node may repair it.
  std::string halted;

  // Returns true if the restart needs the active controller's permit. That is the case if some node of the
  // wave serves, unless it is the cluster's only broker.
  bool needs_permit() const { return !wave.empty() && serves; }
};

// Returns the next step. Nodes that are already down restart first, and the active controller restarts last.
//
// `nodes` lists the desired nodes of one role, sorted by ID. `topology` must have been observed before
// `nodes`, and it is null if the cluster could not be observed. `now_ms` is the wall-clock time.
//
// If `hold` or `pause` is not empty, no ready node restarts. `hold` describes a problem (see roll_health.h)
// and is reported as a halt. `pause` describes another operation that has precedence. The broker of a
// single-broker cluster is restarted without any of these checks.
RollPlan PlanRoll(const std::vector<RollNode>& nodes, const Topology* topology, const RollLimits& limits,
                  int64_t now_ms, const std::string& hold = "", const std::string& pause = "");

// Returns the number of under-replicated partitions. Replicas that a reassignment is adding are ignored.
int64_t CountUnderReplicated(const Topology& topology);

// Resolves a value such as "25%" or "3" for a cluster of `brokers` brokers. A percentage is rounded up, and
// invalid text means 33%. The result is at least 1 and at most the number of brokers.
int32_t MaxUnavailable(const std::string& text, int32_t brokers);

}  // namespace dohle::reconcile
