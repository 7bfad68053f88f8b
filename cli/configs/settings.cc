#include "cli/configs/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "lib/base/java_text.h"
#include "lib/kafka/client/config_requests.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterClient;
using kafka::client::Route;
using Kind = ConfigResource::Kind;
using SettingsByName = std::map<std::string, Setting>;

// The index is the protocol's ConfigSource.
constexpr std::string_view kSettingSources[] = {"unknown", "topic",  "broker",       "cluster", "file",
                                                "default", "logger", "subscription", "group"};
constexpr std::string_view kKafkaSourceNames[] = {"UNKNOWN",
                                                  "DYNAMIC_TOPIC_CONFIG",
                                                  "DYNAMIC_BROKER_CONFIG",
                                                  "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                                  "STATIC_BROKER_CONFIG",
                                                  "DEFAULT_CONFIG",
                                                  "DYNAMIC_BROKER_LOGGER_CONFIG",
                                                  "DYNAMIC_CLIENT_METRICS_CONFIG",
                                                  "DYNAMIC_GROUP_CONFIG"};

std::string ResourceText(const ConfigResource& resource) {
  if (resource.kind == Kind::kLogger) return "the loggers of broker " + resource.name;
  if (resource.kind == Kind::kBroker)
    return resource.name.empty() ? "all brokers" : "broker " + resource.name;
  return fmt::format("the {} {}", OwnSource(resource), resource.name);
}

// Only a broker itself can describe and validate its own settings.
Route RouteFor(const ConfigResource& resource) {
  const std::optional<int32_t> id = ParseJavaInt(resource.name);
  const bool is_node = resource.kind == Kind::kBroker || resource.kind == Kind::kLogger;
  return is_node && id ? Route::Broker(NodeId(*id)) : Route::Any();
}

SettingsByName SettingsIn(const kafka::client::DescribedConfigs& described, const ConfigResource& resource,
                          bool all) {
  SettingsByName settings;
  for (const auto& config : described.configs) {
    const auto index = static_cast<uint8_t>(config.config_source);
    const std::string_view source = kSettingSources[index < std::size(kSettingSources) ? index : 0];
    if (!all && source != OwnSource(resource)) continue;
    Setting setting{std::string(config.name), std::nullopt, source, config.is_sensitive};
    if (config.value && !config.is_sensitive) setting.value = std::string(*config.value);
    for (const auto& synonym : config.synonyms) {
      const auto origin = static_cast<uint8_t>(synonym.source);
      setting.synonyms.push_back(fmt::format(
          "{}:{}={}", kKafkaSourceNames[origin < std::size(kKafkaSourceNames) ? origin : 0],
          synonym.name.view(), synonym.value && !config.is_sensitive ? synonym.value->view() : "null"));
    }
    settings.emplace(config.name.view(), std::move(setting));
  }
  return settings;
}

StatusOr<SettingsByName> FetchSettings(Session& session, const Route& route, const ConfigResource& resource,
                                       bool all) {
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  const kafka::client::ConfigQuery query{
      .route = route, .type = static_cast<int8_t>(resource.kind), .names = {resource.name}, .synonyms = true};
  SettingsByName settings;
  const auto visit = [&](size_t, const kafka::client::DescribedConfigs& described) {
    settings = SettingsIn(described, resource, all);
  };
  DOHLE_RETURN_IF_ERROR(session.Wait(DescribeResourceConfigs(*client, query, visit)).front());
  return settings;
}

bool ShowsChange(const SettingsByName& settings, const SettingChange& change) {
  const auto found = settings.find(change.name);
  if (found == settings.end()) return !change.value;
  return change.value && (found->second.sensitive || found->second.value == change.value);
}

}  // namespace

std::string_view OwnSource(const ConfigResource& resource) {
  if (resource.kind == Kind::kTopic) return "topic";
  if (resource.kind == Kind::kGroup) return "group";
  if (resource.kind == Kind::kLogger) return "logger";
  if (resource.kind == Kind::kClientMetrics) return "subscription";
  return resource.name.empty() ? "cluster" : "broker";
}

StatusOr<std::vector<Setting>> ListSettings(Session& session, const ConfigResource& resource, bool all) {
  std::vector<Setting> settings;
  DOHLE_RETURN_IF_ERROR(
      RetryAction(session, "read the settings of " + ResourceText(resource), [&](ClusterClient&) -> Status {
        DOHLE_ASSIGN_OR_RETURN(SettingsByName by_name,
                               FetchSettings(session, RouteFor(resource), resource, all));
        for (auto& [name, setting] : by_name) settings.push_back(std::move(setting));
        return OkStatus();
      }));
  return settings;
}

StatusOr<std::vector<Setting>> ListSettingsOn(Session& session, NodeId broker,
                                              const ConfigResource& resource) {
  auto by_name = FetchSettings(session, Route::Broker(broker), resource, /*all=*/false);
  DOHLE_RETURN_IF_ERROR(WithAction("read the settings of " + ResourceText(resource), by_name.status()));
  std::vector<Setting> settings;
  for (auto& [name, setting] : *by_name) settings.push_back(std::move(setting));
  return settings;
}

bool IsEnabled(const std::vector<Setting>& settings, std::string_view name) {
  return std::ranges::any_of(
      settings, [&](const Setting& setting) { return setting.name == name && setting.value == "true"; });
}

Table SettingsTable(const std::vector<Setting>& settings) {
  Table table{{"name", "value", "source"}};
  for (const Setting& setting : settings) {
    Cell value = setting.value ? Cell(*setting.value) : Cell();
    if (setting.sensitive) value.text = "(hidden)";
    table.rows.push_back({setting.name, value, setting.source});
  }
  return table;
}

Status AlterSettings(Session& session, const ConfigResource& resource,
                     const std::vector<SettingChange>& changes) {
  kafka::client::ConfigAlteration alteration{static_cast<int8_t>(resource.kind), resource.name};
  for (const SettingChange& change : changes) alteration.changes.emplace_back(change.name, change.value);
  const Route route = RouteFor(resource);
  DOHLE_RETURN_IF_ERROR(RetryAction(
      session, "change the settings of " + ResourceText(resource),
      [&](ClusterClient& client) { return session.Wait(AlterOneResource(client, route, alteration)); }));
  if (resource.kind == Kind::kLogger) return OkStatus();  // Log levels do not pass through the controller.
  AwaitOnBrokers(session, [&](NodeId broker) -> StatusOr<bool> {
    if (route.kind == Route::Kind::kBroker && route.broker != broker) return true;
    DOHLE_ASSIGN_OR_RETURN(const SettingsByName settings,
                           FetchSettings(session, Route::Broker(broker), resource, /*all=*/false));
    return std::ranges::all_of(changes,
                               [&](const SettingChange& change) { return ShowsChange(settings, change); });
  });
  return OkStatus();
}

StatusOr<std::vector<SettingChange>> ParseSettingChanges(const std::vector<std::string>& set,
                                                         const std::vector<std::string>& unset) {
  // The errors quote no argument, because a misplaced value could be a password.
  std::vector<SettingChange> changes;
  for (const std::string& argument : set) {
    const size_t equals = argument.find('=');
    if (equals == 0 || equals == std::string::npos)
      return absl::InvalidArgumentError("Write each setting in the form KEY=VALUE.");
    changes.push_back({argument.substr(0, equals), argument.substr(equals + 1)});
  }
  for (const std::string& name : unset) {
    if (name.find('=') != std::string::npos)
      return absl::InvalidArgumentError("To remove a setting, give its key without a value.");
    changes.push_back({name, std::nullopt});
  }
  return changes;
}

Status AlterSettingsAndReport(Session& session, const ConfigResource& resource,
                              const std::vector<SettingChange>& changes) {
  DOHLE_RETURN_IF_ERROR(AlterSettings(session, resource, changes));
  std::vector<std::string> set, unset;
  for (const SettingChange& change : changes) (change.value ? set : unset).push_back(change.name);
  std::string outcome = set.empty() ? "" : fmt::format("Set {} ", fmt::join(set, ", "));
  if (!unset.empty())
    outcome += fmt::format("{} {} ", set.empty() ? "Unset" : "and unset", fmt::join(unset, ", "));
  return session.Done(
      fmt::format("{}for {}.", outcome, ResourceText(resource)),
      {{{"resource", OwnSource(resource)}, {"name", resource.name}, {"set", set}, {"unset", unset}}});
}

}  // namespace dohle::cli
