#include "operator/reconcile/decide/upgrading/upgrade_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/api/condition.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/decide/upgrading/broker_image.h"
#include "operator/reconcile/decide/upgrading/upgrade_plan.h"
#include "operator/resources/names.h"

namespace dohle::reconcile {
namespace {

// Returns since when the stored status has not been Degraded, or -1 if it is Degraded or unknown.
int64_t HealthySinceMs(const api::ClusterStatus& status) {
  const api::Condition* degraded = api::FindCondition(status.conditions, kDegradedCondition);
  return degraded == nullptr || degraded->status != "False" ? -1 : degraded->last_transition_time_ms;
}

// Returns status.upgrade.imageIfOmitted, the image to run if spec.image is removed. Returns "" if that image
// is so old that the status no longer records which feature levels it supports.
std::string ImageIfOmitted(const api::UpgradeStatus& status) {
  const bool known = std::ranges::count(status.images, status.image_if_omitted, &api::ImageRecord::image) > 0;
  return known ? status.image_if_omitted : "";
}

bool FollowsOperator(const ClusterResource& cluster) {
  return cluster.spec.upgrade.default_image == api::DefaultImage::kFollow;
}

std::string RequestedImage(const ClusterResource& cluster, std::span<const PodState> pods,
                           const resources::Options& options) {
  const std::string earlier = ImageIfOmitted(cluster.status.upgrade);
  return ImageToRun({cluster.spec.image, FollowsOperator(cluster),
                     earlier.empty() ? cluster.status.upgrade.image : earlier, options.broker_image},
                    pods);
}

// metadata.version is raised first, because other features depend on it.
PlannedSteps Raise(const UpgradePlan& plan) {
  PlannedSteps steps;

  for (const auto& [feature, level] : plan.raise) {
    PlannedStep step{.description = {"RaiseFeatureLevel", "Feature/" + feature, plan.reason},
                     .action = KafkaAction(UpdateFeature{feature, level}),
                     .priority = Priority::kBackground};
    if (!plan.blocked_by.empty()) step.obstacle = Obstacle::Long(plan.blocked_by);
    steps.insert(feature == kMetadataVersion ? steps.begin() : steps.end(), std::move(step));
  }
  return steps;
}

}  // namespace

std::string BrokerImage(const ClusterResource& cluster, std::span<const PodState> pods,
                        const resources::Options& options) {
  const std::string image = RequestedImage(cluster, pods, options);
  return ImageIncompatibility(image, cluster.status.upgrade).empty() ? image : cluster.status.upgrade.image;
}

UpgradeSteps PlanUpgradeSteps(const ClusterResource& cluster, const resources::Options& options,
                              const UpgradeObservation& observed) {
  const UpgradeInput input{.now_ms = observed.now_ms,
                           .pods = observed.pods,
                           .versions = observed.versions,
                           .restarting = observed.restarting,
                           .healthy_since_ms = HealthySinceMs(cluster.status),
                           .features = observed.features,
                           .spec = cluster.spec.upgrade,
                           .approved = std::string(cluster.meta.Annotation(resources::kApproveAnnotation)),
                           .has_stopped_nodes = observed.has_stopped_nodes};
  const UpgradePlan plan = PlanUpgrade(input, cluster.status.upgrade);
  UpgradeSteps planned{Raise(plan), plan.status};
  const bool kept =
      cluster.spec.image.empty() && !plan.status.image.empty() && plan.status.image != options.broker_image;
  planned.status.available = kept ? options.broker_image : "";
  std::string& if_omitted = planned.status.image_if_omitted = ImageIfOmitted(plan.status);
  if (if_omitted.empty() && cluster.spec.image.empty()) if_omitted = plan.status.image;
  if (FollowsOperator(cluster)) if_omitted.clear();

  const std::string wanted = RequestedImage(cluster, observed.pods, options);
  if (std::string blocker = ImageIncompatibility(wanted, cluster.status.upgrade); !blocker.empty()) {
    planned.steps.push_back(
        BlockedStep({"ChangeImage", ObjectText(cluster), fmt::format("the requested image is {}", wanted)},
                    Obstacle::NeedsUser(std::move(blocker)), Priority::kBackground));
  }
  return planned;
}

}  // namespace dohle::reconcile
