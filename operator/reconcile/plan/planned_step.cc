#include "operator/reconcile/plan/planned_step.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "lib/base/check.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// This key exists only in Dohle. The active controller grants or refuses the change.
constexpr const char* kRestartPermit = "dohle.restart.permit.until.ms";
// The duration of a permit in addition to the termination grace period.
constexpr int64_t kPermitMs = 60'000;
constexpr int64_t kMaxPermitDurationMs = 15 * 60'000;  // The controller grants no longer permits.

}  // namespace

ObjectKey KeyOf(const resources::DesiredObject& object) {
  return {object.resource, k8s::NameOf(object.body)};
}

const DeleteObject* PlannedStep::deletion() const {
  return restart() != nullptr ? &restart()->pod : std::get_if<DeleteObject>(&action);
}

const ObjectKey* PlannedStep::object() const {
  if (apply() != nullptr) return &apply()->key;
  return deletion() != nullptr ? &deletion()->key : nullptr;
}

PlannedSteps Concatenate(PlannedSteps first, PlannedSteps second) {
  std::ranges::move(second, std::back_inserter(first));
  return first;
}

bool ChangesObject(const PlannedSteps& steps, const ObjectKey& key) {
  return std::ranges::any_of(
      steps, [&](const PlannedStep& step) { return step.object() != nullptr && *step.object() == key; });
}

bool HasRestart(const PlannedSteps& steps) {
  return std::ranges::any_of(steps, [](const PlannedStep& step) { return step.restart() != nullptr; });
}

std::string ObjectText(const ObjectKey& key) {
  return fmt::format("{}/{}", key.resource.kind, key.name.name);
}

std::string ObjectText(const ClusterResource& cluster) {
  return ObjectText(ObjectKey{k8s::kClusters, cluster.meta.name});
}

PlannedStep DeleteStep(const k8s::Resource& resource, const k8s::ObjectMeta& meta, std::string action,
                       std::string reason) {
  const ObjectKey key{resource, meta.name};
  return {{std::move(action), ObjectText(key), std::move(reason)}, DeleteObject{key, meta.uid}};
}

PlannedStep DeleteStep(const PodState& pod, std::string action, std::string reason) {
  return {{std::move(action), ObjectText(PodKey(pod)), std::move(reason)},
          DeleteObject{PodKey(pod), pod.uid}};
}

PlannedStep DeleteStep(const Claim& claim, std::string action, std::string reason) {
  return {{std::move(action), ObjectText(ClaimKey(claim)), std::move(reason)},
          DeleteObject{ClaimKey(claim), claim.uid}};
}

PlannedStep RestartStep(PendingRestart restart) {
  DOHLE_CHECK(restart.action.pod.key.resource == k8s::kPods);
  const char* action =
      resources::IsDedicated(restart.action.node.value()) ? "RestartController" : "RestartBroker";
  StepDescription description{action, ObjectText(restart.action.pod.key), std::move(restart.reason)};
  return {std::move(description), std::move(restart.action)};
}

AlterConfigs RestartPermit(NodeId node, const api::ClusterSpec& spec, int64_t now_ms) {
  const api::PodTemplate& pod = resources::PodTemplateOf(spec, resources::RoleOf(node.value()));
  const int64_t length_ms = std::min(kPermitMs + pod.termination_grace_period_seconds * int64_t{1000},
                                     kMaxPermitDurationMs - kPermitMs);
  AlterConfigs permit;
  permit.changes.push_back({.kind = AlterConfigs::Kind::kBroker,
                            .name = fmt::format("{}", node.value()),
                            .key = kRestartPermit,
                            .value = fmt::format("{}", now_ms + length_ms),
                            .forward_to_controller = resources::IsDedicated(node.value())});
  return permit;
}

}  // namespace dohle::reconcile
