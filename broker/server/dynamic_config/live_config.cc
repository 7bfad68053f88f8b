#include "broker/server/dynamic_config/live_config.h"

#include <string>
#include <utility>
#include <vector>

#include "broker/server/config/abbreviate.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/config_view.h"
#include "broker/server/config/listener_changes.h"
#include "broker/server/config/sasl_config.h"
#include "broker/server/config/setting_effect.h"
#include "lib/base/check.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/limited_log.h"

namespace dohle::server {

namespace {

// Each placeholder can cost one read of a file, and a client chooses how many there are.
constexpr size_t kMaxDynamicPlaceholders = 64;

// StoredConfigMonitor reports the settings that every node ignores, whatever its static configuration is.
void WarnAboutLockedSettings(const ConfigMap& static_values, const ConfigMap& stored) {
  for (const auto& [name, value] : stored) {
    const auto refusal = DynamicSettingRefusal(static_values, name);
    if (refusal && !DynamicSettingRefusal({}, name))
      log::LimitedWarning("config", "A stored setting is ignored. {}", Abbreviate(*refusal));
  }
}

// Returns `base` with the SASL settings of `source` instead of its own.
EffectiveValues WithSaslSettingsOf(const EffectiveValues& source, const EffectiveValues& base) {
  ConfigMap settings;
  for (const auto& [name, value] : base.set()) {
    if (!IsSaslKey(name)) settings.emplace(name, value);
  }
  for (const auto& [name, value] : source.set()) {
    if (IsSaslKey(name)) settings.emplace(name, value);
  }
  StatusOr<EffectiveValues> merged = EffectiveValues::Parse(settings);
  DOHLE_CHECK(merged.ok());  // Each value has been parsed before.
  return *std::move(merged);
}

}  // namespace

LiveConfig::LiveConfig(LoadedConfig startup_config, env::Env* env)
    : env_(env),
      startup_config_(std::make_shared<const LoadedConfig>(std::move(startup_config))),
      monitor_(startup_config_->config.node_id, ReadAuthorizerConfig(*startup_config_).has_value()) {
  current_.Set(startup_config_);
}

std::shared_ptr<const ConfigView> LiveConfig::ViewOf(const metadata::MetadataImage& image) const {
  constexpr auto kBroker = metadata::ConfigResourceType::kBroker;
  const std::string self = std::to_string(startup_config_->config.node_id.value());
  const ConfigMap& own = image.configs.Find(kBroker, self);
  const ConfigMap& shared = image.configs.Find(kBroker, "");
  std::shared_ptr<const LastView> last = last_view_.Current();
  if (!last->view || last->own != own || last->shared != shared) {
    last = std::make_shared<const LastView>(
        LastView{own, shared, ConfigView(startup_config_->static_values, own, shared)});
    last_view_.Set(last);
  }
  return std::shared_ptr<const ConfigView>(last, &*last->view);
}

env::Task<ConfigMap> LiveConfig::ResolvePlaceholders(EffectiveValues* values) const {
  const ConfigProviders* providers = startup_config_->providers.get();
  if (providers == nullptr || env_ == nullptr) co_return ConfigMap();
  std::vector<std::string> names;
  for (const auto& [name, value] : values->set()) {
    // Static values have been resolved already, and a secret may itself look like a placeholder.
    const std::string* fixed = startup_config_->values.Set(name);
    if ((fixed == nullptr || *fixed != value) && providers->NeedsResolution(name, value))
      names.push_back(name);
  }
  if (names.empty()) co_return ConfigMap();
  auto resolve = [&] {
    ConfigMap settings = values->set();
    ConfigMap problems;
    for (const std::string& name : names) {
      if (names.size() > kMaxDynamicPlaceholders) {
        problems[name] =
            fmt::format("At most {} dynamic settings can have placeholders.", kMaxDynamicPlaceholders);
        continue;
      }
      StatusOr<std::string> secret =
          providers->ResolveDynamic(env_->file_system, name, settings[name], settings);
      if (secret.ok()) {
        settings[name] = std::move(*secret);
      } else {
        problems[name] = Abbreviate(Message(secret.status()));
      }
    }
    StatusOr<EffectiveValues> resolved = EffectiveValues::Parse(settings);
    DOHLE_CHECK(resolved.ok());  // Only passwords have changed, and every text is a valid password.
    *values = std::move(*resolved);
    return problems;
  };
  ConfigMap unresolved = co_await env::RunBlocking<ConfigMap>(env_->blocking_pool, resolve);
  co_return unresolved;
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
  WarnAboutLockedSettings(startup_config_->static_values, own);
  WarnAboutLockedSettings(startup_config_->static_values, shared);
  if (const auto refusal = ListenersRefusal(startup_config_->static_values, own))
    log::LimitedWarning("config", "The stored definition of the listeners is ignored. {}",
                        Abbreviate(*refusal));
  const ConfigView view(startup_config_->static_values, own, shared);
  EffectiveValues values = view.values();
  const ConfigMap problems = co_await ResolvePlaceholders(&values);
  auto config = MakeBrokerConfig(view.values());
  if (!config.ok()) {
    ++errors_;
    log::LimitedError(
        "config", "The dynamic broker settings conflict, so only those for topics and SASL are applied: {}",
        Abbreviate(Message(config.status())));
    // The static defaults might delete records that the dynamic defaults keep.
    auto partial = std::make_shared<LoadedConfig>(*current_.Current());
    partial->config.topic_defaults = DefaultTopicConfig(view.values());
    // The static SASL settings might admit a user whom the dynamic ones have removed.
    partial->values = WithSaslSettingsOf(values, partial->values);
    current_.Set(std::move(partial));
    co_return;
  }
  if (!problems.empty()) ++errors_;
  for (const auto& [key, problem] : problems)
    log::LimitedError("config", "The dynamic setting {} keeps its placeholder. {}", Abbreviate(key), problem);
  auto next = std::make_shared<const LoadedConfig>(
      LoadedConfig{startup_config_->static_values, {}, std::move(values), std::move(*config)});
  current_.Set(std::move(next));
}

}  // namespace dohle::server
