#include "broker/server/dynamic_config/live_config.h"

#include <string>
#include <utility>

#include "broker/server/config/abbreviate.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/config_view.h"
#include "lib/env/limited_log.h"

namespace dohle::server {

LiveConfig::LiveConfig(LoadedConfig startup_config)
    : startup_config_(std::make_shared<const LoadedConfig>(std::move(startup_config))),
      monitor_(startup_config_->config.node_id, ReadAuthorizerConfig(*startup_config_).has_value()) {
  current_.Set(startup_config_);
}

ConfigView LiveConfig::ViewOf(const metadata::MetadataImage& image) const {
  constexpr auto kBroker = metadata::ConfigResourceType::kBroker;
  return ConfigView(startup_config_->static_values,
                    image.configs.Find(kBroker, std::to_string(startup_config_->config.node_id.value())),
                    image.configs.Find(kBroker, ""));
}

env::Task<void> LiveConfig::Publish(const metadata::MetadataUpdate& update) {
  using metadata::ConfigResource;
  using metadata::ConfigResourceType;
  monitor_.Update(update);
  const std::string self = std::to_string(startup_config_->config.node_id.value());
  const ConfigResource all_brokers{ConfigResourceType::kBroker, ""};
  const ConfigResource this_broker{ConfigResourceType::kBroker, self};
  const bool touched = update.changes.everything || update.changes.configs.contains(all_brokers) ||
                       update.changes.configs.contains(this_broker);
  if (!touched) co_return;
  const auto& own = update.after->configs.Find(this_broker.type, this_broker.name);
  const auto& shared = update.after->configs.Find(all_brokers.type, all_brokers.name);
  if (own.empty() && shared.empty()) {
    current_.Set(startup_config_);
    co_return;
  }
  const ConfigView view(startup_config_->static_values, own, shared);
  auto config = MakeBrokerConfig(view.values());
  if (!config.ok()) {
    ++errors_;
    log::LimitedError("config",
                      "The dynamic broker settings conflict, so only the defaults for topics are applied: {}",
                      Abbreviate(Message(config.status())));
    // The static defaults might delete records that the dynamic defaults keep.
    auto partial = std::make_shared<LoadedConfig>(*current_.Current());
    partial->config.topic_defaults = DefaultTopicConfig(view.values());
    current_.Set(std::move(partial));
    co_return;
  }
  auto next = std::make_shared<const LoadedConfig>(
      LoadedConfig{startup_config_->static_values, {}, view.values(), std::move(*config)});
  current_.Set(std::move(next));
}

}  // namespace dohle::server
