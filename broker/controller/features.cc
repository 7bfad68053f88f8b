#include "broker/controller/features.h"

#include <map>
#include <set>

#include "broker/controller/replica_lists.h"
#include "broker/controller/request_limits.h"
#include "broker/metadata/format.h"

namespace dohle::controller {
namespace {

using metadata::FeatureRange;

enum class UpgradeType : int8_t { kUnknown = 0, kUpgrade = 1, kSafeDowngrade = 2, kUnsafeDowngrade = 3 };

UpgradeType TypeOf(const kafka::UpdateFeaturesRequest::FeatureUpdateKey& update, int16_t version) {
  if (version == 0) return update.allow_downgrade ? UpgradeType::kSafeDowngrade : UpgradeType::kUpgrade;
  if (update.upgrade_type < 1 || update.upgrade_type > 3) return UpgradeType::kUnknown;
  return static_cast<UpgradeType>(update.upgrade_type);
}

ApiError Invalid(std::string_view feature, int16_t level, std::string_view reason) {
  return MakeApiError(ErrorCode::kInvalidUpdateVersion, "Invalid update version {} for feature {}. {}", level,
                      feature, reason);
}

std::optional<std::string> ReasonNotSupported(const metadata::SupportedFeatures& supported,
                                              std::string_view feature, int16_t level,
                                              const std::string& node_name) {
  const auto found = supported.find(feature);
  const FeatureRange range = found == supported.end() ? FeatureRange{0, 0} : found->second;
  if (level >= range.min && level <= range.max) return std::nullopt;
  if (range.max == 0) return fmt::format("{} does not support this feature.", node_name);
  if (range.min == range.max) return fmt::format("{} only supports versions {}", node_name, range.min);
  return fmt::format("{} only supports versions {}-{}", node_name, range.min, range.max);
}

std::optional<std::string> ReasonNotSupportedByCluster(const DecisionContext& context,
                                                       const QuorumNodes& quorum, std::string_view feature,
                                                       int16_t level) {
  auto reason = ReasonNotSupported(metadata::NodeFeatures(context.config.max_format_level), feature, level,
                                   fmt::format("Local controller {}", context.config.node_id.value()));
  if (reason.has_value()) return reason;
  for (const auto& [id, broker] : context.image.cluster.brokers) {
    reason = ReasonNotSupported(broker.features, feature, level, fmt::format("Broker {}", id.value()));
    if (reason.has_value()) return reason;
  }
  for (const auto& [id, controller] : context.image.cluster.controllers) {
    if (id == context.config.node_id) continue;
    if (!Contains(quorum.voters, id) && !Contains(quorum.observers, id)) continue;
    reason =
        ReasonNotSupported(controller.features, feature, level, fmt::format("Controller {}", id.value()));
    if (reason.has_value()) return reason;
  }
  // Controllers do not register below this version, so their supported levels cannot be checked.
  if (context.metadata_version() < kControllerRegistrationVersion) return std::nullopt;
  for (const NodeId voter : quorum.voters) {
    if (voter == context.config.node_id || context.image.cluster.controllers.Contains(voter)) continue;
    return fmt::format("controller {} has not registered, and may not support this feature", voter.value());
  }
  return std::nullopt;
}

// Returns a message if this level of `feature` requires a higher level of metadata.version. The dependencies
// are those of Kafka's *Version classes.
std::optional<std::string> MissingDependency(std::string_view feature, int16_t level,
                                             const std::map<std::string, int16_t, std::less<>>& proposed) {
  struct Dependency {
    std::string_view feature;
    int16_t level;
    int16_t metadata_version;
  };
  static constexpr Dependency kDependencies[] = {
      {metadata::kTransactionVersion, 2, 24}, {metadata::kGroupVersion, 1, 22},
      {metadata::kElrVersion, 1, 23},         {metadata::kShareVersion, 1, 28},
      {metadata::kStreamsVersion, 1, 29},
  };
  for (const Dependency& dependency : kDependencies) {
    if (dependency.feature != feature || level < dependency.level) continue;
    const auto found = proposed.find(metadata::kMetadataVersion);
    if (found != proposed.end() && found->second >= dependency.metadata_version) continue;
    return fmt::format("{} could not be set to {} because it depends on {} level {}", feature, level,
                       metadata::kMetadataVersion, dependency.metadata_version);
  }
  return std::nullopt;
}

ApiError CheckMetadataVersion(const DecisionContext& context, int16_t level, UpgradeType type) {
  const int16_t current = context.metadata_version();
  if (level >= current) return ApiError();
  const auto refuse = [&](std::string_view cause) {
    return MakeApiError(ErrorCode::kInvalidUpdateVersion,
                        "Unsupported metadata.version downgrade from {} to {}. {}", current, level, cause);
  };
  if (!metadata::MetadataChangedBetween(level, current)) return ApiError();
  if (type == UpgradeType::kUnsafeDowngrade) {
    return refuse("Unsafe metadata downgrade is not supported in this version.");
  }
  return refuse("Refusing to perform the requested downgrade because it might delete metadata information.");
}

ApiError UpdateOne(const DecisionContext& context, const QuorumNodes& quorum, std::string_view feature,
                   int16_t level, UpgradeType type,
                   const std::map<std::string, int16_t, std::less<>>& proposed, RecordList* records) {
  if (type == UpgradeType::kUnknown) {
    return Invalid(feature, level, "The controller does not support the given upgrade type.");
  }
  const int16_t current = context.image.features.Level(feature);
  if (level < 0) return Invalid(feature, level, "A feature version cannot be less than 0.");
  if (const auto reason = ReasonNotSupportedByCluster(context, quorum, feature, level); reason.has_value()) {
    return Invalid(feature, level, *reason);
  }
  if (level < current && feature == kafka::kFormatFeature)
    return Invalid(feature, level,
                   "The level cannot be lowered, because the nodes may have written the newer formats.");
  if (level < current && type == UpgradeType::kUpgrade) {
    return Invalid(
        feature, level,
        "Can't downgrade the version of this feature without setting the upgrade type to either safe or "
        "unsafe downgrade.");
  }
  if (level > current && type != UpgradeType::kUpgrade) {
    return Invalid(feature, level, "Can't downgrade to a newer version.");
  }
  if (feature == metadata::kKraftVersion) {
    if (level < current) return Invalid(feature, level, "Can't downgrade the version of this feature.");
    return ApiError();  // There is no FeatureLevelRecord, because a control record stores this level.
  }
  if (feature == metadata::kMetadataVersion) {
    DOHLE_RETURN_IF_API_ERROR(CheckMetadataVersion(context, level, type));
  } else if (const auto missing = MissingDependency(feature, level, proposed); missing.has_value()) {
    return Invalid(feature, level, *missing);
  }
  DOHLE_CHECK(level >= current || type != UpgradeType::kUpgrade);
  kafka::FeatureLevelRecord record;
  record.name = std::string(feature);
  record.feature_level = level;
  records->push_back({std::move(record), 0});
  return ApiError();
}

ApiError CheckFeatureNames(const kafka::UpdateFeaturesRequest& request) {
  std::set<std::string_view> names;
  for (const auto& update : request.feature_updates) {
    if (update.feature.size() > kMaxFeatureNameBytes || !names.insert(update.feature.view()).second ||
        names.size() > kMaxFeatures) {
      return MakeApiError(ErrorCode::kInvalidRequest,
                          "A request can update at most {} features. Their names must differ and can have "
                          "at most {} bytes.",
                          kMaxFeatures, kMaxFeatureNameBytes);
    }
  }
  return ApiError();
}

}  // namespace

Decision<kafka::UpdateFeaturesResponse> UpdateFeatures(const DecisionContext& context,
                                                       const kafka::UpdateFeaturesRequest& request,
                                                       int16_t version, const QuorumNodes& quorum) {
  if (const ApiError invalid = CheckFeatureNames(request); !invalid.ok())
    return Reject<kafka::UpdateFeaturesResponse>(invalid);
  Decision<kafka::UpdateFeaturesResponse> decision;
  std::map<std::string, int16_t, std::less<>> proposed = context.image.features.finalized;
  for (const auto& update : request.feature_updates) {
    proposed[std::string(update.feature.view())] = update.max_version_level;
  }
  for (const auto& update : request.feature_updates) {
    const ApiError error = UpdateOne(context, quorum, update.feature, update.max_version_level,
                                     TypeOf(update, version), proposed, &decision.records);
    if (!error.ok()) {
      return Reject<kafka::UpdateFeaturesResponse>(MakeApiError(
          error.code, "The update failed for all features since the following feature had an error: {}",
          error.message.value_or("")));
    }
    if (update.feature.view() == metadata::kElrVersion && update.max_version_level > 0 &&
        !context.image.features.elr_enabled()) {
      AppendAll(ElrSafetyRecords(context), &decision.records);
    }
  }
  SetError(ApiError(), &decision.response);
  if (version <= 1) {
    for (const auto& update : request.feature_updates) {
      auto& result = decision.response.results.emplace_back();
      result.feature = update.feature;
      result.error_message.reset();
    }
  }
  if (request.validate_only) decision.records.clear();
  return decision;
}

std::optional<int16_t> KraftVersionToRaise(const metadata::MetadataImage& image,
                                           const kafka::UpdateFeaturesRequest& request, int16_t version) {
  for (const auto& update : request.feature_updates) {
    if (update.feature.view() != metadata::kKraftVersion) continue;
    const bool raises = TypeOf(update, version) == UpgradeType::kUpgrade &&
                        update.max_version_level > image.features.kraft_version;
    if (raises) return update.max_version_level;
  }
  return std::nullopt;
}

kafka::UpdateFeaturesResponse KraftVersionRefusal(int16_t level, const Status& cause) {
  kafka::UpdateFeaturesResponse response;
  ApiError error = Invalid(metadata::kKraftVersion, level, Message(cause));
  if (absl::IsDeadlineExceeded(cause)) error.code = ErrorCode::kRequestTimedOut;
  SetError(error, &response);
  return response;
}

RecordList ElrSafetyRecords(const DecisionContext& context) {
  RecordList records;
  const auto& configs = context.image.configs;
  if (!configs.Find(metadata::ConfigResourceType::kBroker, "").contains(kMinIsrProperty)) {
    const std::string min_isr = std::to_string(context.config.topic_defaults.min_insync_replicas);
    records.push_back(ConfigChange({metadata::ConfigResourceType::kBroker, ""}, kMinIsrProperty, min_isr));
  }
  for (const auto& [key, values] : configs.by_resource) {
    const metadata::ConfigResource resource = metadata::ConfigsImage::Resource(key);
    if (resource.type == metadata::ConfigResourceType::kBroker && !resource.name.empty() &&
        values.contains(kMinIsrProperty)) {
      records.push_back(ConfigChange(resource, kMinIsrProperty, std::nullopt));
    }
  }
  return records;
}

}  // namespace dohle::controller
