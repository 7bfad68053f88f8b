#include "broker/server/dynamic_config/config_validator.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/server/config/abbreviate.h"
#include "broker/server/config/config_alter.h"
#include "broker/server/config/config_def.h"
#include "broker/server/config/setting_effect.h"
#include "lib/link/rules.h"

namespace dohle::server {
namespace {

// A broker resource accepts unknown keys, and every DescribeConfigs request copies its settings.
constexpr size_t kMaxBrokerSettings = 2000;
constexpr size_t kMaxBrokerSettingsBytes = size_t{1} << 20;

size_t SettingsBytes(const metadata::ConfigMap& configs) {
  size_t bytes = 0;
  for (const auto& [name, value] : configs) bytes += name.size() + value.size();
  return bytes;
}

// Settings that already exceed a limit can still be reduced.
bool GrowsBeyondLimits(const metadata::ConfigMap& configs, const metadata::ConfigMap& existing) {
  return configs.size() > std::max(kMaxBrokerSettings, existing.size()) ||
         SettingsBytes(configs) > std::max(kMaxBrokerSettingsBytes, SettingsBytes(existing));
}

// Returns an error if the broker setting `name` is a pattern of the link, and cannot have `value` for `broker`. A
// static pattern is not checked, because the link must never prevent the start of a node.
Status CheckLinkPattern(std::string_view broker, std::string_view name, std::string_view value) {
  const bool topics = name == "dohle.link.topics", excluded = name == "dohle.link.exclude.topics",
             groups = name == "dohle.link.groups";
  if (!topics && !excluded && !groups) return OkStatus();
  if (!broker.empty())
    return InvalidArgumentError("{} must be the same on all nodes. Set it as a default.", name);
  return link::Selection::Create(topics ? value : "", excluded ? value : "", groups ? value : "").status();
}

}  // namespace

controller::ApiError ServerConfigValidator::Validate(const metadata::ConfigResource& resource,
                                                     const metadata::ConfigMap& configs,
                                                     const metadata::ConfigMap& existing) const {
  // The cast is safe, because both enumerations use the numbers of the Kafka protocol.
  const auto type = static_cast<ConfigResource>(resource.type);
  if (type == ConfigResource::kBroker && GrowsBeyondLimits(configs, existing)) {
    return controller::ApiError(kafka::ErrorCode::kInvalidConfig,
                                fmt::format("A broker can have at most {} dynamic settings with {} bytes in "
                                            "total. Delete some of them first.",
                                            kMaxBrokerSettings, kMaxBrokerSettingsBytes));
  }
  if (type == ConfigResource::kBroker) {
    // A request to a controller listener has not been checked by a broker.
    for (const auto& [name, value] : configs) {
      if (const auto old = existing.find(name); old != existing.end() && old->second == value) continue;
      if (const auto refusal = DynamicSettingRefusal(live_.startup_config().static_values, name))
        return controller::ApiError(kafka::ErrorCode::kInvalidRequest, Abbreviate(*refusal));
      if (const Status pattern = CheckLinkPattern(resource.name, name, value); !pattern.ok())
        return controller::ApiError(kafka::ErrorCode::kInvalidConfig, std::string(Message(pattern)));
    }
  }
  // Like Apache Kafka, skip the stored keys of other versions, such as message.format.version. They would
  // otherwise prevent every change.
  ConfigMap checked = configs;
  std::erase_if(checked, [&](const auto& entry) {
    return existing.contains(entry.first) && FindKey(type, entry.first) == nullptr;
  });
  const auto current = live_.Current();
  const ConfigError error = ValidateOverrides(type, resource.name, checked, *current);
  if (error.ok()) return controller::ApiError();
  return controller::ApiError(error.code, Abbreviate(error.message));
}

}  // namespace dohle::server
