#include "operator/reconcile/decide/upgrading/upgrade_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <utility>

#include "lib/base/check.h"
#include "lib/kafka/format_feature.h"
#include "operator/k8s/object.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/common/plan_id.h"

namespace dohle::reconcile {
namespace {

// A new cluster has `feature` at `level` if its metadata.version is at least `min_metadata_version`.
struct DefaultLevel {
  const char* feature;
  int16_t level;
  int16_t min_metadata_version;
};
constexpr DefaultLevel kDefaultLevels[] = {
    {"group.version", 1, 22},                     // KIP-848, from 4.0-IV0 on.
    {"transaction.version", 2, 24},               // KIP-890, from 4.0-IV2 on.
    {"eligible.leader.replicas.version", 1, 26},  // KIP-966, from 4.1-IV0 on.
    {"share.version", 1, 28},                     // KIP-932, from 4.2-IV0 on.
    {"streams.version", 1, 29},                   // KIP-1071, from 4.2-IV1 on.
    {"share.version", 2, 31},                     // KIP-1191, from 4.4-IV0 on.
};

int16_t LevelIn(const api::StringPairs& levels, std::string_view feature) {
  int16_t level = 0;
  for (const auto& [name, text] : levels) {
    if (name == feature) std::from_chars(text.data(), text.data() + text.size(), level);
  }
  return level;
}

std::string ReportedVersion(const UpgradeInput& input, const PodState& pod) {
  const auto reported = input.versions.find(pod.id);
  return reported == input.versions.end() ? "" : reported->second;
}

// Returns true if there are nodes, and all are ready and run the same image and version.
bool RunsOneVersion(const UpgradeInput& input) {
  return !input.pods.empty() && std::ranges::all_of(input.pods, [&](const PodState& pod) {
    const PodState& first = input.pods.front();
    return pod.ready && pod.image == first.image &&
           ReportedVersion(input, pod) == ReportedVersion(input, first);
  });
}

// The image identifies brokers that do not report their version.
std::string VersionName(const api::UpgradeStatus& status) {
  return status.version.empty() ? status.image : status.version;
}

void Record(const Features& features, api::UpgradeStatus* status) {
  api::ImageRecord record{status->image, status->version, {}};
  auto& images = status->images;
  const auto known = std::ranges::find(images, record.image, &api::ImageRecord::image);
  if (known != images.end()) {
    if (features.empty() && known->version == record.version) record.levels = known->levels;
    images.erase(known);
  }
  for (const auto& [name, info] : features) record.levels.emplace_back(name, fmt::format("{}", info.max));
  images.push_back(std::move(record));
  if (images.size() > api::kMaxImageRecords) images.erase(images.begin());
}

std::string PlanId(const api::UpgradeStatus& status, const FeatureLevels& levels) {
  std::string text = VersionName(status);
  for (const auto& [name, level] : levels) text += fmt::format(" {}={}", name, level);
  return PlanIdOf(text);
}

std::string Reason(const UpgradeInput& input, const UpgradePlan& plan) {
  std::string levels;
  for (const auto& [name, level] : plan.raise) {
    levels += fmt::format("{}{} from {} to {}", levels.empty() ? "" : ", ", name,
                          input.features.at(name).level, level);
  }
  return fmt::format(
      "the operator raises {}, because {} has been running on {} since {}; this rules out a downgrade to "
      "versions without these levels",
      levels, VersionName(plan.status), CountText(input.pods.size(), "broker"),
      k8s::FormatTime(plan.status.since_ms));
}

std::string UpgradeBlocker(const UpgradeInput& input, const UpgradePlan& plan) {
  if (input.restarting) return "the rolling restart must finish first";
  // The Kafka controller refuses a feature level unless all registered nodes support it. A stopped node is
  // still registered with the version that it last ran.
  if (input.has_stopped_nodes)
    return "a stopped node may not have run this version yet; run `kubectl dohle start CLUSTER all`";
  const bool approved = input.approved == plan.status.plan;
  if (input.healthy_since_ms < 0) {
    return approved ? "the cluster is not healthy; see the condition Degraded"
                    : "the cluster is not healthy, and the soak period starts again when it has recovered";
  }
  if (approved) return "";
  if (input.spec.features == api::FeatureMode::kApprove)
    return fmt::format("the upgrade waits for approval; run `kubectl dohle approve CLUSTER {}`",
                       plan.status.plan);
  const int64_t since_ms = std::max(plan.status.since_ms, input.healthy_since_ms);
  const int64_t until_ms = since_ms + input.spec.soak_seconds * int64_t{1000};
  if (input.now_ms >= until_ms) return "";
  return fmt::format(
      "the soak period lasts until {}; to end it early, run `kubectl dohle approve CLUSTER {}`",
      k8s::FormatTime(until_ms), plan.status.plan);
}

}  // namespace

FeatureLevels LevelsOfNewClusters(const Features& features) {
  FeatureLevels levels;
  const auto metadata = features.find(kMetadataVersion);
  if (metadata == features.end()) return levels;
  levels[kMetadataVersion] = metadata->second.max;
  for (const DefaultLevel& wanted : kDefaultLevels) {
    const auto supported = features.find(wanted.feature);
    if (supported != features.end() && supported->second.max >= wanted.level &&
        metadata->second.max >= wanted.min_metadata_version) {
      levels[wanted.feature] = wanted.level;
    }
  }
  // The brokers may be newer than the operator, which then does not know their default for Dohle's format
  // feature. Use the highest level that they support.
  const auto format = features.find(std::string(kafka::kFormatFeature));
  if (format != features.end() && format->second.max > 0) levels[format->first] = format->second.max;
  return levels;
}

UpgradePlan PlanUpgrade(const UpgradeInput& input, const api::UpgradeStatus& before) {
  UpgradePlan plan{.status = before};
  api::UpgradeStatus& status = plan.status;
  status.plan.clear();
  if (!input.features.empty()) {
    status.levels.clear();
    for (const auto& [name, info] : input.features) {
      if (info.level > 0) status.levels.emplace_back(name, fmt::format("{}", info.level));
    }
  }
  if (!RunsOneVersion(input)) return plan;
  const std::string& image = input.pods.front().image;
  const std::string version = ReportedVersion(input, input.pods.front());
  if (status.since_ms == 0 || image != status.image || version != status.version)
    status.since_ms = input.now_ms;
  status.image = image;
  status.version = version;
  Record(input.features, &status);
  if (input.features.empty() || status.finalized_version == VersionName(status)) return plan;
  for (const auto& [name, level] : LevelsOfNewClusters(input.features)) {
    if (input.features.at(name).level < level) plan.raise[name] = level;
  }
  if (plan.raise.empty()) {
    status.finalized_version = VersionName(status);
    return plan;
  }
  for (const auto& [name, level] : plan.raise) {
    // A level never falls, and it never exceeds what the brokers support.
    DOHLE_CHECK(input.features.at(name).level < level && level <= input.features.at(name).max);
  }
  status.plan = PlanId(status, plan.raise);
  plan.reason = Reason(input, plan);
  plan.blocked_by = UpgradeBlocker(input, plan);
  // Raising a level cannot be undone, so it needs a healthy cluster, and in the manual mode an approval.
  const bool allowed = input.spec.features != api::FeatureMode::kApprove || input.approved == status.plan;
  DOHLE_CHECK(!plan.blocked_by.empty() || (allowed && !input.restarting && input.healthy_since_ms >= 0));
  const bool soaked = input.now_ms >= status.since_ms + input.spec.soak_seconds * int64_t{1000};
  DOHLE_CHECK(!plan.blocked_by.empty() || soaked || input.approved == status.plan);
  DOHLE_CHECK(std::ranges::all_of(input.pods, &PodState::ready));
  return plan;
}

std::string ImageIncompatibility(const std::string& image, const api::UpgradeStatus& status) {
  const auto known = std::ranges::find(status.images, image, &api::ImageRecord::image);
  if (known == status.images.end() || known->levels.empty()) return "";
  for (const auto& [feature, text] : status.levels) {
    const int16_t level = LevelIn(status.levels, feature), max_level = LevelIn(known->levels, feature);
    if (level <= max_level) continue;
    return fmt::format(
        "image {} contains {}, which supports {} only up to {}, but the cluster is at level {}{}; use image "
        "{} or a newer one",
        image, known->version.empty() ? "an unknown version" : known->version, feature, max_level, level,
        status.finalized_version.empty() ? "" : fmt::format(" (from {})", status.finalized_version),
        status.image);
  }
  return "";
}

}  // namespace dohle::reconcile
