// Builds the requests that kafka-features.sh sends, for tests.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/kafka/messages/update_features_request.h"

namespace dohle::controller {

// Returns a request that sets `feature` to `level`. `type` is a value of Kafka's FeatureUpdate.UpgradeType.
inline kafka::UpdateFeaturesRequest ToLevel(std::string_view feature, int16_t level, int8_t type = 1) {
  kafka::UpdateFeaturesRequest request;
  auto& update = request.feature_updates.emplace_back();
  update.feature = std::string(feature);
  update.max_version_level = level;
  update.upgrade_type = type;
  return request;
}

}  // namespace dohle::controller
