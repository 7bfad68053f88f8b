#include "broker/server/handlers/alter_checks.h"

#include <fmt/format.h>

#include "broker/metadata/publisher.h"
#include "broker/server/api/services.h"
#include "broker/server/dynamic_config/broker_config_view.h"
#include "broker/server/dynamic_config/loggers.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/request_context.h"

namespace dohle::server {
namespace {

// One resource is checked without a pause. This is enough to replace all settings that a broker may have.
constexpr size_t kMaxChangesPerResource = 4000;

// Checks only the value, because one request can name any number of nodes in restart permits.
ConfigError CheckRestartPermit(const ConfigChange& change) {
  if (change.op == AlterOp::kDelete) return {};
  const Status status = ParseConfigValue(*FindBrokerKey(change.name), change.value.value_or("")).status();
  if (status.ok()) return {};
  return {ConfigErrorCode::kInvalidRequest, std::string(Message(status))};
}

ConfigError CheckBroker(const Services& services, const ResourceChange& resource) {
  if (!resource.name.empty() && IsRestartPermit(resource.changes))
    return CheckRestartPermit(resource.changes.front());
  const metadata::ImagePtr image = services.metadata.Current();
  const ConfigView view = BrokerView(services, *image);
  ConfigMap current;
  if (!resource.replaces_all) {
    current = image->configs.Find(metadata::ConfigResourceType::kBroker, resource.name);
  }
  return CheckBrokerChange(view, resource.name.empty(), resource.changes, std::move(current));
}

}  // namespace

std::optional<ConfigError> PreprocessLocally(const RequestContext& context, const ResourceChange& resource) {
  if (context.dispatcher->role() == ListenerRole::kController) return std::nullopt;
  if (resource.changes.size() > kMaxChangesPerResource) {
    return ConfigError{
        ConfigErrorCode::kInvalidRequest,
        fmt::format("One request can change at most {} settings of a resource.", kMaxChangesPerResource)};
  }
  const Services& services = context.services;
  const auto type = static_cast<ConfigResource>(resource.type);
  ConfigError error = CheckAlterRequest(type, resource.name, services.node_id.value(), resource.changes);
  if (!error.ok()) return error;
  switch (type) {
    case ConfigResource::kBroker:
      error = CheckBroker(services, resource);
      if (error.ok()) return std::nullopt;
      return error;
    case ConfigResource::kBrokerLogger:
      if (resource.replaces_all) {
        return ConfigError{ConfigErrorCode::kInvalidRequest, "Unknown resource type 8"};
      }
      error = CheckLoggerChanges(resource.changes);
      if (error.ok() && !resource.validate_only) ChangeLoggers(resource.changes);
      return error;
    case ConfigResource::kTopic:
    case ConfigResource::kGroup:
    case ConfigResource::kClientMetrics:
      return std::nullopt;
  }
  return ConfigError{ConfigErrorCode::kInvalidRequest,
                     fmt::format("Unknown resource type {}", resource.type)};
}

}  // namespace dohle::server
