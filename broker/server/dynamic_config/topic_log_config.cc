#include "broker/server/dynamic_config/topic_log_config.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "broker/server/config/setting_effect.h"

namespace dohle::server {

std::shared_ptr<const storage::LogConfig> LogConfigOf(const LoadedConfig& broker,
                                                      const metadata::MetadataImage& image,
                                                      std::string_view topic) {
  const ConfigMap& overrides = image.configs.Topic(topic);
  storage::LogConfig config{WithOverrides(broker.config.topic_defaults, overrides),
                            broker.config.producer_id_expiration_ms};
  constexpr auto kBroker = metadata::ConfigResourceType::kBroker;
  if (MustKeepAllRecords(overrides,
                         image.configs.Find(kBroker, std::to_string(broker.config.node_id.value())),
                         image.configs.Find(kBroker, ""))) {
    config.cleanup_delete = config.cleanup_compact = false;
  }
  // The cleaner adds this to the current time. An overflow would remove tombstones at once instead of never.
  config.delete_retention_ms = std::min(config.delete_retention_ms, INT64_MAX / 2);
  config.remote_storage_enable = UsesRemoteStorage(overrides);  // An invalid value counts as true.
  return std::make_shared<const storage::LogConfig>(config);
}

}  // namespace dohle::server
