// Gives consumer, share and streams groups access to the topics and the settings in the metadata.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string_view>

#include "broker/coordinator/state/consumer_metadata.h"
#include "broker/metadata/publisher.h"
#include "broker/server/config/group_protocols_config.h"

namespace dohle::server {

// This publisher must be added after those that update the ACLs and the broker's configuration. All methods
// except Publish() are thread-safe.
class ImageConsumerMetadata : public coordinator::ConsumerMetadata, public metadata::MetadataPublisher {
 public:
  // `current_config` returns the broker's present settings. It is called by the constructor and by Publish().
  // `metadata` must outlive this object.
  ImageConsumerMetadata(const metadata::MetadataCache& metadata,
                        std::function<GroupProtocolsConfig()> current_config);

  uint64_t version() const override { return version_.load(std::memory_order_acquire); }
  std::shared_ptr<const coordinator::TopicSnapshot> Topics() const override;
  coordinator::GroupSettings SettingsOf(coordinator::GroupType type,
                                        std::string_view group_id) const override;

  std::string_view name() const override { return "consumer groups"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  const metadata::MetadataCache& metadata_;
  const std::function<GroupProtocolsConfig()> current_config_;
  metadata::Published<GroupProtocolsConfig> config_;
  std::atomic<uint64_t> version_{1};
};

}  // namespace dohle::server
