// The levels of metadata.version, as in org.apache.kafka.server.common.MetadataVersion of Kafka 4.4.0.
#include <algorithm>
#include <array>

#include "broker/metadata/format.h"
#include "lib/kafka/format_feature.h"

namespace dohle::metadata {
namespace {

struct Level {
  std::string_view name;
  bool metadata_changed;  // True if this level added record semantics that the previous level lacks.
};

constexpr std::array<Level, kLatestMetadataVersion - kMinMetadataVersion + 1> kLevels = {{
    {"3.3-IV3", true},  {"3.4-IV0", true},  {"3.5-IV0", false}, {"3.5-IV1", false}, {"3.5-IV2", true},
    {"3.6-IV0", false}, {"3.6-IV1", true},  {"3.6-IV2", true},  {"3.7-IV0", true},  {"3.7-IV1", false},
    {"3.7-IV2", true},  {"3.7-IV3", false}, {"3.7-IV4", false}, {"3.8-IV0", false}, {"3.9-IV0", false},
    {"4.0-IV0", false}, {"4.0-IV1", true},  {"4.0-IV2", false}, {"4.0-IV3", false}, {"4.1-IV0", false},
    {"4.1-IV1", false}, {"4.2-IV0", false}, {"4.2-IV1", false}, {"4.3-IV0", true},  {"4.4-IV0", false},
    {"4.4-IV1", true},  {"4.4-IV2", true},
}};

}  // namespace

std::string_view MetadataVersionName(int16_t level) {
  if (level < kMinMetadataVersion || level > kLatestMetadataVersion) return "";
  return kLevels[static_cast<size_t>(level - kMinMetadataVersion)].name;
}

std::optional<int16_t> MetadataVersionByName(std::string_view name) {
  // The search starts at the newest level, because a release name stands for its last level.
  for (int16_t level = kLatestMetadataVersion; level >= kMinMetadataVersion; --level) {
    const std::string_view known = MetadataVersionName(level);
    // A patch release such as "4.3.1" matches too.
    const std::string release(known.substr(0, known.find('-')));
    if (name == known || name == release || name.starts_with(release + ".")) return level;
  }
  return std::nullopt;
}

bool MetadataChangedBetween(int16_t to, int16_t from) {
  for (int16_t level = static_cast<int16_t>(std::max<int16_t>(to, kMinMetadataVersion - 1) + 1);
       level <= std::min(from, kLatestMetadataVersion); ++level) {
    if (kLevels[static_cast<size_t>(level - kMinMetadataVersion)].metadata_changed) return true;
  }
  return false;
}

SupportedFeatures NodeFeatures(int16_t max_format_level) {
  // These are the ranges that Apache Kafka 4.4.0 registers. A broker cannot join a cluster whose finalized
  // levels are outside its ranges, so narrower ranges would reject data that Apache Kafka wrote.
  SupportedFeatures supported = {
      {std::string(kMetadataVersion), {kMinMetadataVersion, kLatestMetadataVersion}},
      {std::string(kKraftVersion), {0, 1}},
      {std::string(kElrVersion), {0, 1}},
      {std::string(kGroupVersion), {0, 1}},
      {std::string(kShareVersion), {0, 2}},
      {std::string(kStreamsVersion), {0, 1}},
      {std::string(kTransactionVersion), {0, 2}},
  };
  if (max_format_level > 0) supported[std::string(kafka::kFormatFeature)] = {0, max_format_level};
  return supported;
}

SupportedFeatures RegisteredFeatures(int16_t max_format_level) {
  SupportedFeatures features = NodeFeatures(max_format_level);
  features[std::string(kafka::kFormatFeature)] = {0, max_format_level};
  return features;
}

const SupportedFeatures& BrokerSupportedFeatures() {
  static const SupportedFeatures kSupported = NodeFeatures(kafka::kMaxFormatLevel);
  return kSupported;
}

}  // namespace dohle::metadata
