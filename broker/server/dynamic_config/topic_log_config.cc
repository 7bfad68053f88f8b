#include "broker/server/dynamic_config/topic_log_config.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "broker/server/config/setting_effect.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/settings/local_retention.h"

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
  // An invalid value counts as true. Apache Kafka stores the setting for an internal topic, but ignores it.
  config.remote_storage_enable = UsesRemoteStorage(overrides) && !kafka::IsInternalTopic(topic);
  // The controller cannot refuse a log.cleanup.policy in server.properties.
  if (config.remote_storage_enable) config.cleanup_compact = false;
  config.local_retention_ms = kafka::ClampLocalRetention(config.local_retention_ms, config.retention_ms);
  config.local_retention_bytes =
      kafka::ClampLocalRetention(config.local_retention_bytes, config.retention_bytes);
  config.tiered_segment_bytes = broker.config.dohle_object_storage_segment_bytes;
  config.has_object_storage = !broker.config.dohle_object_storage_url.empty();
  config.followers_skip_uploaded = broker.config.follower_fetch_last_tiered_offset_enable;
  config.key_order = image.KeyOrderOf(image.topics.Find(topic));
  return std::make_shared<const storage::LogConfig>(config);
}

}  // namespace dohle::server
