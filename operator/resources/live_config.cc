#include "operator/resources/live_config.h"

#include "lib/kafka/settings/config_def.h"
#include "operator/resources/link_config.h"

namespace dohle::resources {

bool IsDynamicConfigKey(std::string_view key) {
  const kafka::ConfigKey* row = FindKey(kafka::ConfigResource::kBroker, key);
  return row != nullptr && row->mode == kafka::UpdateMode::kClusterWide &&
         row->treatment != kafka::Treatment::kRefused && !row->Has(kafka::ConfigKey::kStaticOnly) &&
         !row->Has(kafka::ConfigKey::kStoredOnly);
}

ConfigValues LiveConfig(const api::ClusterSpec& spec) {
  ConfigValues values = LinkLiveConfig(spec);
  for (const auto& [key, value] : spec.config) {
    if (IsDynamicConfigKey(key)) values[key] = value;
  }
  return values;
}

}  // namespace dohle::resources
