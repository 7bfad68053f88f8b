#include "operator/reconcile/healing/heal_steps.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "lib/base/check.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

const char* ActionOf(const HealStep& step) {
  switch (step.kind) {
    case HealStep::Kind::kRestartPod:
      return "RestartHungBroker";
    case HealStep::Kind::kForceDeletePod:
      return "ForceDeletePod";
    case HealStep::Kind::kDeleteClaim:
      return "ReplaceClaim";
    case HealStep::Kind::kReplacePod:
      return resources::IsDedicated(step.broker.value()) ? "ReplaceController" : "ReplaceBroker";
  }
  return "";
}

PlannedStep ToStep(const HealStep& heal, const ClusterResource& cluster, int64_t now_ms) {
  const bool claim = heal.kind == HealStep::Kind::kDeleteClaim;
  DeleteObject deletion{
      {claim ? k8s::kPersistentVolumeClaims : k8s::kPods, {cluster.meta.name.ns, heal.object}}, heal.uid};
  PlannedStep step{.description = {ActionOf(heal), ObjectText(deletion.key), heal.reason},
                   .discards_data = heal.kind == HealStep::Kind::kReplacePod};
  if (heal.blocked())
    step.obstacle = heal.waiting ? Obstacle::Brief(heal.blocked_by) : Obstacle::NeedsUser(heal.blocked_by);
  if (heal.broker_serving) {
    DOHLE_CHECK(heal.kind == HealStep::Kind::kReplacePod);
    step.action = RestartNode{
        .node = heal.broker, .pod = deletion, .permit = RestartPermit(heal.broker, cluster.spec, now_ms)};
    return step;
  }
  if (!claim) deletion.grace_s = heal.kind == HealStep::Kind::kForceDeletePod ? 0 : kHungGraceSeconds;
  step.action = deletion;
  return step;
}

// Returns the name of the mount that holds a log directory (resources::LogDirs), such as "data" for
// ".../data/log".
std::string MountOf(const std::string& path) {
  const size_t end = path.rfind('/');
  if (end == std::string::npos || end == 0) return "";
  const size_t begin = path.rfind('/', end - 1);
  return begin == std::string::npos ? "" : path.substr(begin + 1, end - begin - 1);
}

// A mount is named after its volume, or after its claim in local mode.
void ReadOfflineState(const BrokerInfo& info, const std::string& volume, HealClaim* claim) {
  for (const std::string& path : info.failed_directories) {
    const std::string mount = MountOf(path);
    if (mount != volume && mount != claim->name) continue;
    // A broker reports the size of an offline directory only if the disk itself has not failed.
    claim->unwritable = std::ranges::any_of(
        info.log_dirs, [&](const LogDirInfo& dir) { return dir.path == path && dir.total_bytes >= 0; });
    claim->failed = !claim->unwritable;
  }
}

// Returns the claims of node `id` in the order of the spec. `info` is null unless it is a registered broker.
std::vector<HealClaim> ClaimsOf(const ClusterResource& cluster, NodeId id, const LiveObjects& live,
                                const NodeStates& nodes, const BrokerInfo* info) {
  std::vector<HealClaim> claims;

  for (const api::StorageVolume& volume : resources::VolumesOf(cluster.spec, resources::RoleOf(id.value()))) {
    HealClaim& claim = claims.emplace_back();
    claim.name = resources::ClaimName(volume.name, cluster.meta.name.name, id.value());
    const OwnedObject* found = FindClaim(cluster, live, volume.name, id.value());
    if (found == nullptr) continue;
    const OwnedObject& object = *found;
    claim.uid = object.meta.uid;
    claim.deleting = object.meta.deleting();
    claim.lost = k8s::FindString(*object.body, "status.phase") == "Lost";
    if (info != nullptr) ReadOfflineState(*info, volume.name, &claim);
    claim.node = object.meta.Annotation(kSelectedNodeAnnotation);
    claim.node_state = nodes.StateOfVolumeNode(object.meta);
  }
  return claims;
}

}  // namespace

HealingInput BuildHealingInput(const ClusterResource& cluster, const Membership& membership,
                               const std::vector<PodState>& pods, const LiveObjects& live,
                               const NodeStates& nodes, const Topology* topology, int64_t now_ms) {
  HealingInput input;
  input.topology = topology;
  input.mode = cluster.spec.healing.mode;
  input.replace_after_ms = cluster.spec.healing.replace_after_seconds * int64_t{1000};
  for (const PodState& pod : pods) {
    HealNode& broker = input.brokers.emplace_back();
    const resources::Member* member = membership.Find(pod.id.value());
    broker.id = pod.id;
    broker.pod = pod.name;
    broker.pod_uid = pod.uid;
    broker.wanted = member != nullptr && member->runs;
    broker.running = pod.phase == "Running";
    broker.started = pod.started;
    broker.deleting = pod.deleting;
    if (pod.deleting) broker.overdue_ms = now_ms - pod.deletion_time_ms;
    broker.crash_looping = pod.crash_looping;
    broker.restarts = pod.restarts;
    broker.stuck_pending = !pod.problem_reason.empty() && !pod.crash_looping;
    broker.node = pod.node;
    broker.node_state = nodes.StateOf(pod.node);
    broker.damaged = !pod.started && pod.exit_code == kDamagedDataExitCode;
    broker.disk_failed = !pod.started && pod.exit_code == kDiskFailureExitCode;
    broker.volume_affinity_conflict = pod.volume_affinity_conflict;
    const BrokerInfo* info = topology == nullptr ? nullptr : FindBroker(*topology, pod.id);
    broker.claims = ClaimsOf(cluster, pod.id, live, nodes, info);
  }
  return input;
}

PlannedSteps HealingSteps(const HealPlan& plan, const ClusterResource& cluster, int64_t now_ms) {
  PlannedSteps steps;
  for (const HealStep& heal : plan.steps) steps.push_back(ToStep(heal, cluster, now_ms));
  return steps;
}

}  // namespace dohle::reconcile
