#include "broker/server/dynamic_config/stored_config_monitor.h"

#include <string>

#include "broker/server/config/abbreviate.h"
#include "broker/server/config/setting_effect.h"
#include "lib/base/log.h"

namespace dohle::server {
namespace {

// Ignored and invalid settings each have this limit, so that the former cannot hide the latter.
constexpr int64_t kMaxReportsPerUpdate = 50;

std::string DescribeResource(const metadata::ConfigResource& resource) {
  const std::string name = Abbreviate(resource.name);
  switch (resource.type) {
    case metadata::ConfigResourceType::kTopic:
      return "topic " + name;
    case metadata::ConfigResourceType::kBroker:
      return name.empty() ? "all brokers" : "broker " + name;
    case metadata::ConfigResourceType::kGroup:
      return "group " + name;
    default:
      return "client metrics subscription " + name;
  }
}

}  // namespace

void StoredConfigMonitor::Update(const metadata::MetadataUpdate& update) {
  ReportCounts reports;
  if (update.changes.everything) {
    for (const auto& [key, configs] : update.after->configs.by_resource) {
      Examine(metadata::ConfigsImage::Resource(key), update, &reports);
    }
  } else {
    for (const metadata::ConfigResource& resource : update.changes.configs)
      Examine(resource, update, &reports);
  }
  if (reports.ignored > kMaxReportsPerUpdate || reports.invalid > kMaxReportsPerUpdate) {
    log::Warning(
        "config",
        "{} stored settings are ignored and {} are invalid. Only the first {} of each kind were logged.",
        reports.ignored, reports.invalid, kMaxReportsPerUpdate);
  }
  // Deleting a topic removes its settings without listing them as changed.
  int64_t total = 0;
  std::erase_if(invalid_by_resource_, [&](const auto& entry) {
    if (update.after->configs.Find(entry.first.type, entry.first.name).empty()) return true;
    total += entry.second;
    return false;
  });
  invalid_settings_ = total;
  if (!has_authorizer_ && update.before->acls.size() == 0 && update.after->acls.size() > 0) {
    log::Warning(
        "config",
        "The metadata contains ACLs, but this node does not enforce them. Set authorizer.class.name.");
  }
}

void StoredConfigMonitor::Examine(const metadata::ConfigResource& resource,
                                  const metadata::MetadataUpdate& update, ReportCounts* reports) {
  if (resource.type == metadata::ConfigResourceType::kUserRegistry) return;  // Its keys are not settings.
  const auto type = static_cast<ConfigResource>(resource.type);
  if (type == ConfigResource::kBroker && !resource.name.empty() &&
      resource.name != std::to_string(node_id_.value()))
    return;
  const metadata::ConfigMap& before = update.before->configs.Find(resource.type, resource.name);
  int64_t invalid = 0;
  for (const auto& [name, value] : update.after->configs.Find(resource.type, resource.name)) {
    const auto error = StoredSettingError(type, name, value);
    invalid += error.has_value();
    if (const auto old = before.find(name); old != before.end() && old->second == value) continue;
    if (error) {
      if (++reports->invalid > kMaxReportsPerUpdate) continue;
      log::Error("config", "The stored configuration of {} is invalid: {}. {} Correct or delete the setting.",
                 DescribeResource(resource), Abbreviate(*error),
                 HasTrait(type, name, ConfigKey::kRetention)
                     ? "Records to which it applies are neither deleted nor compacted."
                     : "The default is used instead.");
    } else if (const auto reason = IgnoredStoredSettingReason(type, name)) {
      if (++reports->ignored > kMaxReportsPerUpdate) continue;
      log::Warning("config", "In the configuration of {}, {}", DescribeResource(resource),
                   Abbreviate(*reason));
    }
  }
  invalid_by_resource_.erase(resource);
  if (invalid > 0) invalid_by_resource_.emplace(resource, invalid);
}

}  // namespace dohle::server
