// Implements kafka-features.sh.

#include <algorithm>

#include "broker/metadata/format.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/configs/admin_calls.h"
#include "cli/kafka_scripts/script_steps.h"
#include "lib/base/java_text.h"
#include "lib/kafka/client/cluster_admin.h"

namespace dohle::cli {
namespace {

using WantedLevels = std::map<std::string, int16_t>;

StatusOr<std::vector<kafka::client::FeatureDescription>> ReadScriptFeatures(Session& session) {
  return QueryAdmin(session, "list the features", &kafka::client::ClusterAdmin::DescribeFeatures);
}

std::string FeatureLevelText(std::string_view feature, int16_t level) {
  if (feature != metadata::kMetadataVersion) return std::to_string(level);
  const std::string_view name = metadata::MetadataVersionName(level);
  return name.empty() ? fmt::format("UNKNOWN {}", level) : std::string(name);
}

StatusOr<WantedLevels> ParseWantedLevels(const Invocation& invocation) {
  WantedLevels levels;
  const bool whole_release = invocation.Has("--release-version");
  if (whole_release && (invocation.Has("--metadata") || invocation.Has("--feature")))
    return absl::InvalidArgumentError("--release-version cannot be combined with --metadata or --feature.");
  if (whole_release || invocation.Has("--metadata")) {
    const std::string release = invocation.Value(whole_release ? "--release-version" : "--metadata");
    const std::optional<int16_t> level = metadata::MetadataVersionByName(release);
    if (!level) return InvalidArgumentError("'{}' is not a known release, such as 4.3.", release);
    if (whole_release) levels = metadata::DefaultFeatureLevels(*level);
    levels[std::string(metadata::kMetadataVersion)] = *level;
  }
  for (const std::string& text : invocation.Values("--feature")) {
    const size_t equals = text.find('=');
    int32_t level = invocation.Has("disable") ? 0 : -1;
    if (equals != std::string::npos)
      level = level == 0 ? -1 : ParseJavaInt(text.substr(equals + 1)).value_or(-1);
    if (level < 0 || level > INT16_MAX)
      return absl::InvalidArgumentError("--feature takes NAME=LEVEL, or only NAME with the action disable.");
    levels[text.substr(0, equals)] = static_cast<int16_t>(level);
  }
  if (levels.empty())
    return absl::InvalidArgumentError("Select a level with --feature or --release-version.");
  return levels;
}

}  // namespace

Status DescribeFeaturesScript(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto features, ReadScriptFeatures(session));
  std::string out;
  for (const kafka::client::FeatureDescription& feature : features) {
    out += fmt::format(
        "Feature: {:<40}  SupportedMinVersion: {:<15}  SupportedMaxVersion: {:<15}  FinalizedVersionLevel: "
        "{:<15}  Epoch: {}\n",
        feature.name, FeatureLevelText(feature.name, feature.min_supported),
        FeatureLevelText(feature.name, feature.max_supported),
        FeatureLevelText(feature.name, feature.finalized), Cell::IfKnown(feature.epoch).text);
  }
  return session.terminal().Write(out);
}

Status ChangeFeaturesScript(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const WantedLevels levels, ParseWantedLevels(invocation));
  DOHLE_ASSIGN_OR_RETURN(const auto features, ReadScriptFeatures(session));
  const bool upgrade = invocation.Has("upgrade");
  std::vector<std::string> steps;
  std::string out;
  for (const auto& [name, level] : levels) {
    const auto feature = std::ranges::find(features, name, &kafka::client::FeatureDescription::name);
    if (feature == features.end()) return InvalidArgumentError("The cluster has no feature {}.", name);
    // `cluster set-feature` changes a level in either direction.
    if (upgrade ? level < feature->finalized : level > feature->finalized) {
      return InvalidArgumentError("Cannot {} {} from level {} to {}. Use the opposite action.",
                                  upgrade ? "upgrade" : "downgrade", name, feature->finalized, level);
    }
    // The other features depend on metadata.version, so it rises first and falls last.
    const bool first = (name == metadata::kMetadataVersion) == upgrade;
    steps.insert(first ? steps.begin() : steps.end(), fmt::format("{}={}", name, level));
    out += invocation.Has("disable")
               ? name + " was disabled.\n"
               : fmt::format("{} was {} to {}.\n", name, upgrade ? "upgraded" : "downgraded", level);
  }
  for (const std::string& step : steps)
    DOHLE_RETURN_IF_ERROR(RunStep(session, ClusterCommands(), "set-feature", {.arguments = {step}}).status());
  return session.terminal().Write(out);
}

}  // namespace dohle::cli
