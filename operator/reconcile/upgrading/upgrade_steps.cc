#include "operator/reconcile/upgrading/upgrade_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/api/condition.h"
#include "operator/reconcile/upgrading/broker_image.h"
#include "operator/reconcile/upgrading/upgrade_plan.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

std::vector<RunningBroker> Running(const std::vector<PodState>& pods,
                                   const std::map<NodeId, std::string>& versions = {}) {
  std::vector<RunningBroker> brokers;
  for (const PodState& pod : pods) {
    const auto reported = versions.find(pod.broker);
    brokers.push_back(
        {pod.broker.value(), pod.image, reported == versions.end() ? "" : reported->second, pod.ready});
  }
  return brokers;
}

// Returns since when the stored status has not been Degraded, or -1 if it is Degraded or unknown.
int64_t HealthySinceMs(const api::ClusterStatus& status) {
  const api::Condition* degraded = api::FindCondition(status.conditions, "Degraded");
  return degraded == nullptr || degraded->status != "False" ? -1 : degraded->last_transition_time_ms;
}

PlannedStep Step(const ClusterResource& cluster, std::string action, std::string reason) {
  PlannedStep step;
  step.kind = PlannedStep::Kind::kKafka;
  step.resource = k8s::kClusters;
  step.name = cluster.meta.name;
  step.description.action = std::move(action);
  step.description.object = "Cluster/" + cluster.meta.name.name;
  step.description.reason = std::move(reason);
  return step;
}

// metadata.version is raised first, because other features depend on it.
std::vector<PlannedStep> Raise(const ClusterResource& cluster, const UpgradePlan& plan) {
  std::vector<PlannedStep> steps;
  for (const auto& [feature, level] : plan.raise) {
    PlannedStep step = Step(cluster, "RaiseFeatureLevel", plan.reason);
    step.action = std::make_shared<const KafkaAction>(UpdateFeature{feature, level});
    step.description.object = "Feature/" + feature;
    step.description.blocked_by = plan.blocked_by;
    step.background = true;
    step.waiting = step.long_wait = step.blocked();
    steps.insert(feature == kMetadataVersion ? steps.begin() : steps.end(), std::move(step));
  }
  return steps;
}

}  // namespace

std::string BrokerImage(const ClusterResource& cluster, const std::vector<PodState>& pods,
                        const resources::Options& options) {
  const bool follow_operator = cluster.spec.upgrade.default_image == api::DefaultImage::kFollow;
  const api::UpgradeStatus& status = cluster.status.upgrade;
  std::string image =
      ImageToRun({cluster.spec.image, follow_operator, status.image, options.broker_image}, Running(pods));
  return ImageIncompatibility(image, status).empty() ? image : status.image;
}

std::vector<PlannedStep> PlanUpgradeSteps(const ClusterResource& cluster, const resources::Options& options,
                                          int64_t now_ms, ClusterObservation* observation) {
  const api::UpgradeStatus& before = cluster.status.upgrade;
  UpgradeInput input;
  input.now_ms = now_ms;
  input.brokers = Running(observation->pods, observation->versions);
  for (RunningBroker& controller : Running(observation->controllers, observation->versions))
    input.brokers.push_back(std::move(controller));
  input.restarting = std::any_of(observation->steps.begin(), observation->steps.end(),
                                 [](const PlannedStep& step) { return step.restarts != kNoNode; });
  input.healthy_since_ms = HealthySinceMs(cluster.status);
  input.features = observation->features;
  input.spec = cluster.spec.upgrade;
  input.approved = cluster.meta.Annotation(resources::kApproveAnnotation);
  UpgradePlan plan = PlanUpgrade(input, before);
  observation->upgrade = std::move(plan.status);
  const bool kept = cluster.spec.image.empty() && !observation->upgrade.image.empty() &&
                    observation->upgrade.image != options.broker_image;
  observation->upgrade.available = kept ? options.broker_image : "";
  std::vector<PlannedStep> steps = Raise(cluster, plan);
  const bool follow_operator = cluster.spec.upgrade.default_image == api::DefaultImage::kFollow;
  const std::string wanted =
      ImageToRun({cluster.spec.image, follow_operator, before.image, options.broker_image}, input.brokers);
  if (std::string blocker = ImageIncompatibility(wanted, before); !blocker.empty()) {
    PlannedStep& refused =
        steps.emplace_back(Step(cluster, "ChangeImage", fmt::format("the requested image is {}", wanted)));
    refused.description.blocked_by = std::move(blocker);
  }
  return steps;
}

}  // namespace dohle::reconcile
