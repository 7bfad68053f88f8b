#include "broker/server/handlers/alter_config_apis.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/config/abbreviate.h"
#include "broker/server/config/config_alter.h"
#include "broker/server/dynamic_config/loggers.h"
#include "broker/server/handlers/describe_config_apis.h"
#include "broker/server/network/dispatcher.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/loss.h"
#include "lib/kafka/messages/alter_configs_request.h"
#include "lib/kafka/messages/alter_configs_response.h"
#include "lib/kafka/messages/incremental_alter_configs_request.h"
#include "lib/kafka/messages/incremental_alter_configs_response.h"
#include "lib/kafka/user_registry.h"

namespace dohle::server {
namespace {

using kafka::AlterConfigsRequest;
using kafka::AlterConfigsResponse;
using kafka::IncrementalAlterConfigsRequest;
using kafka::IncrementalAlterConfigsResponse;

// The requested changes to one resource.
struct ResourceChange {
  // The resource type, as it is encoded in the Kafka protocol.
  int8_t type = 0;
  std::string name;
  std::vector<ConfigChange> changes;
  // True for AlterConfigs, which removes all settings that the request does not list.
  bool replaces_all = false;
  bool validate_only = false;
  // The values that this broker would have afterwards. CheckBroker() sets them for a valid change.
  std::optional<EffectiveValues> broker_values = std::nullopt;
};

struct AlterConfigComponents {
  controller::Controller& controller;
  Forwarder forwarder;
  const LiveConfig& live_config;
  const metadata::MetadataCache& metadata;
  SecurityCheck check_security;
  CordonReporter report_cordon;
};

// The number of changes is limited, because the handler does not yield while it checks one resource. The
// limit is high enough to replace all settings that a broker may have.
constexpr size_t kMaxChangesPerResource = 4000;

// Checks only the value, because one request can name any number of nodes in restart permits.
ConfigError CheckRestartPermit(const ConfigChange& change) {
  if (change.op == AlterOp::kDelete) return {};
  const Status status = ParseConfigValue(*FindBrokerKey(change.name), change.value.value_or("")).status();
  if (status.ok()) return {};
  return {kafka::ErrorCode::kInvalidRequest, std::string(Message(status))};
}

ConfigError CheckBroker(const AlterConfigComponents& components, ResourceChange& resource) {
  if (!resource.name.empty() && IsRestartPermit(resource.changes))
    return CheckRestartPermit(resource.changes.front());
  const metadata::ImagePtr image = components.metadata.Current();
  const auto view = components.live_config.ViewOf(*image);
  ConfigMap current;
  if (!resource.replaces_all) {
    current = image->configs.Find(metadata::ConfigResourceType::kBroker, resource.name);
  }
  return CheckBrokerChange(*view, resource.name.empty(), resource.changes, std::move(current),
                           &resource.broker_values);
}

// Resolves the placeholders in `resource.broker_values`, and returns an error if a changed setting has one
// that cannot be resolved. The request is forwarded with its placeholders.
env::Task<std::optional<ConfigError>> CheckPlaceholders(const LiveConfig& live_config,
                                                        ResourceChange& resource) {
  const ConfigMap problems = co_await live_config.ResolvePlaceholders(&*resource.broker_values);
  std::optional<ConfigError> error;
  for (const ConfigChange& change : resource.changes) {
    const auto problem = problems.find(change.name);
    if (problem == problems.end() || change.op == AlterOp::kDelete) continue;
    error =
        ConfigError{kafka::ErrorCode::kInvalidRequest, fmt::format("{}: {}", change.name, problem->second)};
    break;
  }
  co_return error;
}

// Loads the stores and the mechanisms that the listeners would use after `resource`, and returns any error.
env::Task<std::optional<ConfigError>> CheckSecurityChange(const SecurityCheck& check,
                                                          ResourceChange& resource) {
  std::vector<std::string> keys;
  for (const ConfigChange& change : resource.changes) keys.push_back(change.name);
  const Status status = co_await check(std::move(*resource.broker_values), std::move(keys));
  std::optional<ConfigError> error;
  if (!status.ok()) error = ConfigError{kafka::ErrorCode::kInvalidRequest, std::string(Message(status))};
  co_return error;
}

// Returns the error for a change that needs the validation of a broker, but has bypassed the brokers.
std::optional<ConfigError> CheckAtController(const RequestContext& context,
                                             const AlterConfigComponents& components,
                                             const ResourceChange& resource) {
  if (context.enveloped || static_cast<ConfigResource>(resource.type) != ConfigResource::kBroker)
    return std::nullopt;
  const metadata::ImagePtr image = components.metadata.Current();
  ConfigError error = CheckCordonAtController(
      image->configs.Find(metadata::ConfigResourceType::kBroker, resource.name), resource.changes);
  // A client without the permission is refused later, and must not learn anything about the stored value.
  if (error.ok() || !IsAllowedOnCluster(context, AclOperation::kAlterConfigs)) return std::nullopt;
  return error;
}

// The settings with which the operator controls scaling and durability. The connection limits also apply to the
// operator, which could then no longer connect to correct them.
constexpr std::string_view kOperatorKeys[] = {kCordonedLogDirsKey,
                                              "max.connection.creation.rate",
                                              "max.connections",
                                              "max.connections.per.ip",
                                              "max.connections.per.ip.overrides",
                                              "min.insync.replicas",
                                              "transaction.partition.verification.enable",
                                              "unclean.leader.election.enable"};

// Returns whether `resource` changes state that belongs to the operator.
bool ChangesOperatorState(const metadata::MetadataImage& image, const ResourceChange& resource) {
  // An administrator acknowledges a loss, and the operator never does.
  if (resource.type == kafka::kUserRegistryResourceType) return resource.name != kafka::kLossesResourceName;
  if (static_cast<ConfigResource>(resource.type) != ConfigResource::kBroker) return false;
  const ConfigMap& stored = image.configs.Find(metadata::ConfigResourceType::kBroker, resource.name);
  const ConfigMap& defaults = image.configs.Find(metadata::ConfigResourceType::kBroker, "");
  const auto is_stored = [&](std::string_view key) { return stored.contains(key); };
  if (resource.replaces_all && std::ranges::any_of(kOperatorKeys, is_stored)) return true;
  return std::ranges::any_of(resource.changes, [&](const ConfigChange& change) {
    // The operator restores its cluster-wide defaults, but it would not notice that one broker overrides them.
    // Kafka's reassignment tool sets its throttles for single brokers.
    const bool overrides_default = !resource.name.empty() && change.op != AlterOp::kDelete &&
                                   defaults.contains(change.name) &&
                                   !change.name.ends_with(".throttled.rate");
    return overrides_default || std::ranges::count(kOperatorKeys, change.name) > 0 ||
           IsRestartPermit({&change, 1});
  });
}

// The listener identifies the operator better than a principal, because a client of a cluster without an
// authorizer can create a SCRAM user with any name.
ConfigError CheckOperatorListener(const RequestContext& context, const AlterConfigComponents& components,
                                  const ResourceChange& resource) {
  const std::string& listener = components.live_config.startup_config().config.dohle_operator_listener;
  if (listener.empty() || absl::EqualsIgnoreCase(listener, context.connection.listener_name) ||
      !ChangesOperatorState(*components.metadata.Current(), resource))
    return {};
  return {kafka::ErrorCode::kClusterAuthorizationFailed,
          fmt::format("Only the operator may change the user registry and restart permits, override a "
                      "cluster-wide default for one broker, or change these settings: {}. Change the User or "
                      "Cluster resource instead.",
                      fmt::join(kOperatorKeys, ", "))};
}

// Validates `resource`, and applies it if it is a BROKER_LOGGER resource. Returns the final result if the
// resource was rejected or handled locally. That result may be a success. Returns nullopt if the resource
// must be forwarded to the active controller.
//
// On a controller listener the function only calls CheckAtController().
std::optional<ConfigError> PreprocessLocally(const RequestContext& context,
                                             const AlterConfigComponents& components,
                                             ResourceChange& resource) {
  if (context.dispatcher->role() == ListenerRole::kController)
    return CheckAtController(context, components, resource);
  const auto type = static_cast<ConfigResource>(resource.type);
  // The controller authorizes what it stores. This broker must do that too before it examines or changes its own
  // state. A restart permit is a setting of a broker, so it needs the same permission.
  if (type == ConfigResource::kBroker || type == ConfigResource::kBrokerLogger) {
    const kafka::ErrorCode refusal = Authorize(context, AclOperation::kAlterConfigs, AclResource::Cluster());
    // As in Apache Kafka, this refusal has no message.
    if (refusal == kafka::ErrorCode::kClusterAuthorizationFailed) return ConfigError{refusal, std::string()};
    if (refusal != kafka::ErrorCode::kNone) return ConfigError{refusal, std::string(RefusalMessage(refusal))};
  }
  if (resource.changes.size() > kMaxChangesPerResource) {
    return ConfigError{
        kafka::ErrorCode::kInvalidRequest,
        fmt::format("One request can change at most {} settings of a resource.", kMaxChangesPerResource)};
  }
  const NodeId node_id = components.live_config.startup_config().config.node_id;
  ConfigError error = CheckAlterRequest(type, resource.name, node_id.value(), resource.changes);
  if (error.ok()) error = CheckOperatorListener(context, components, resource);
  if (!error.ok()) return error;
  if (resource.type == kafka::kUserRegistryResourceType && !resource.replaces_all) return std::nullopt;
  switch (type) {
    case ConfigResource::kBroker:
      error = CheckBroker(components, resource);
      if (error.ok()) return std::nullopt;
      return error;
    case ConfigResource::kBrokerLogger:
      if (resource.replaces_all) {
        return ConfigError{kafka::ErrorCode::kInvalidRequest, "Unknown resource type 8"};
      }
      error = CheckLoggerChanges(resource.changes);
      if (error.ok() && !resource.validate_only) ChangeLoggers(resource.changes);
      return error;
    case ConfigResource::kTopic:
    case ConfigResource::kGroup:
    case ConfigResource::kClientMetrics:
      return std::nullopt;
  }
  return ConfigError{kafka::ErrorCode::kInvalidRequest,
                     fmt::format("Unknown resource type {}", resource.type)};
}

template <typename Request, typename Resource>
ResourceChange ToChange(const Request& request, const Resource& resource) {
  constexpr bool kIncremental = Request::kApiKey == kafka::ApiKey::kIncrementalAlterConfigs;
  ResourceChange change{resource.resource_type, std::string(resource.resource_name.view()), {}};
  change.validate_only = request.validate_only;
  change.replaces_all = !kIncremental;
  for (const auto& config : resource.configs) {
    ConfigChange one{std::string(config.name.view()), AlterOp::kSet, {}};
    if constexpr (kIncremental) one.op = static_cast<AlterOp>(config.config_operation);
    if (config.value) one.value = std::string(config.value->view());
    change.changes.push_back(std::move(one));
  }
  return change;
}

// The type and the name of a resource.
using ResourceKey = std::pair<int8_t, std::string>;

template <typename Resource>
ResourceKey KeyOf(const Resource& resource) {
  return {resource.resource_type, std::string(resource.resource_name.view())};
}

// The value of cordoned.log.dirs that this broker has if the change of `resource` succeeds.
struct ExpectedCordon {
  ResourceKey resource;
  std::vector<std::string> directories;
};

// Builds the result for one resource. `Result` is the per-resource result type of either API. An empty
// `message` is encoded as null.
template <typename Result>
Result MakeAlterResult(const ResourceKey& resource, int16_t error_code, std::string_view message) {
  Result result;
  result.resource_type = resource.first;
  result.resource_name = kafka::Text::Copy(resource.second);
  result.error_code = error_code;
  if (message.empty()) {
    result.error_message.reset();
  } else {
    result.error_message = kafka::Text(Abbreviate(message));
  }
  return result;
}

// Calls PreprocessLocally() for each resource of `request`, and returns the results that are final. The
// remaining resources are appended to `forward`, which then borrows from `request`. A resource that appears
// more than once is rejected with INVALID_REQUEST. `cordon` is set if the request changes this broker.
//
// The function yields periodically, so that a large request does not block the event loop.
template <typename Result, typename Request>
env::Task<std::map<ResourceKey, Result>> PreprocessResources(const RequestContext& context,
                                                             const AlterConfigComponents& components,
                                                             const Request& request, Request* forward,
                                                             std::optional<ExpectedCordon>* cordon) {
  constexpr size_t kSettingsPerTurn = 500;
  auto slice = env::TimeSlice::WithMaxWork(kSettingsPerTurn);
  std::map<ResourceKey, int> times;
  for (const auto& resource : request.resources) {
    ++times[KeyOf(resource)];
    if (slice.IsOver()) co_await slice.Pause();
  }
  std::map<ResourceKey, Result> settled;
  forward->validate_only = request.validate_only;
  for (const auto& resource : request.resources) {
    if (slice.IsOver(1 + resource.configs.size())) co_await slice.Pause();
    const ResourceKey key = KeyOf(resource);
    ResourceChange change = ToChange(request, resource);
    std::optional<ConfigError> reply = times[key] > 1 ? ConfigError{kafka::ErrorCode::kInvalidRequest,
                                                                    "Each resource must appear at most once."}
                                                      : PreprocessLocally(context, components, change);
    if (change.broker_values) reply = co_await CheckPlaceholders(components.live_config, change);
    if (change.broker_values && !change.name.empty() && !change.validate_only)
      *cordon = ExpectedCordon{key, change.broker_values->List(kCordonedLogDirsKey)};
    if (change.broker_values && !reply)
      reply = CheckChangeTakesEffect(*components.live_config.Current(), change.name.empty(), change.changes,
                                     *change.broker_values);
    if (change.broker_values && !reply)
      reply = co_await CheckSecurityChange(components.check_security, change);
    if (reply) {
      settled.emplace(key, MakeAlterResult<Result>(key, Code(reply->code), reply->message));
    } else {
      forward->resources.push_back(resource);
    }
  }
  co_return settled;
}

// Adds the results for the resources in `forward` to `results`. `done` is the controller's response. If
// `done` is an error, every forwarded resource gets that error.
template <typename Request, typename Response, typename Result>
void AddControllerResults(const Request& forward, StatusOr<Response> done,
                          std::map<ResourceKey, Result>* results) {
  if (done.ok()) {
    for (Result& result : done->responses) {
      ResourceKey key = KeyOf(result);
      results->emplace(std::move(key), std::move(result));
    }
    return;
  }
  for (const auto& requested : forward.resources) {
    const ResourceKey key = KeyOf(requested);
    results->emplace(key, MakeAlterResult<Result>(key, Code(ControllerError(done.status())),
                                                  ControllerMessage(done.status())));
  }
}

env::Task<StatusOr<AlterConfigsResponse>> AlterOnController(controller::Controller& controller,
                                                            const AlterConfigsRequest& request,
                                                            const RequestContext& context) {
  return controller.AlterConfigs(request, context.connection.share_name());
}

env::Task<StatusOr<IncrementalAlterConfigsResponse>> AlterOnController(
    controller::Controller& controller, const IncrementalAlterConfigsRequest& request,
    const RequestContext& context) {
  return controller.IncrementalAlterConfigs(request, context.connection.share_name());
}

// Passes the resources that the client may change to the local controller, and refuses the others.
template <typename Response, typename Request>
env::Task<StatusOr<Response>> AlterPermittedResources(const RequestContext& context,
                                                      controller::Controller& controller, Request request) {
  using Result = typename Response::AlterConfigsResourceResponse;
  std::vector<Result> refused;
  std::erase_if(request.resources, [&](const auto& resource) {
    const kafka::ErrorCode refusal =
        Authorize(context, AclOperation::kAlterConfigs,
                  AclResourceOfConfig(resource.resource_type, resource.resource_name));
    if (refusal == kafka::ErrorCode::kNone) return false;
    refused.push_back(MakeAlterResult<Result>(KeyOf(resource), Code(refusal), RefusalMessage(refusal)));
    return true;
  });
  StatusOr<Response> response = co_await AlterOnController(controller, request, context);
  if (response.ok()) response->responses.insert(response->responses.end(), refused.begin(), refused.end());
  co_return response;
}

template <typename Response, typename Request>
env::Task<StatusOr<Response>> ForwardRemainingResources(RequestContext& context,
                                                        const AlterConfigComponents& components,
                                                        const Request& request) {
  if (!components.forwarder.is_local() && context.dispatcher->role() == ListenerRole::kBroker) {
    StatusOr<Response> forwarded = co_await components.forwarder.ForwardPart<Response>(context, request);
    // kAborted means that this node has become the active controller in the meantime.
    if (!absl::IsAborted(forwarded.status())) co_return forwarded;
  }
  if (context.authorizer == nullptr)
    co_return co_await AlterOnController(components.controller, request, context);
  co_return co_await AlterPermittedResources<Response>(context, components.controller, request);
}

// Serves either API. The response has one result for each distinct resource, in the order of the request.
template <typename Request, typename Response>
env::Task<Response> HandleAlterConfigs(RequestContext& context, const Request& request,
                                       AlterConfigComponents components) {
  using Result = typename Response::AlterConfigsResourceResponse;
  context.AllowNext();
  Request forward;
  std::optional<ExpectedCordon> cordon;
  std::map<ResourceKey, Result> results =
      co_await PreprocessResources<Result>(context, components, request, &forward, &cordon);
  if (!forward.resources.empty()) {
    StatusOr<Response> outcome = co_await ForwardRemainingResources<Response>(context, components, forward);
    AddControllerResults(forward, std::move(outcome), &results);
  }
  if (cordon && results.contains(cordon->resource) && results.at(cordon->resource).error_code == 0)
    co_await AwaitCordon(cordon->directories, components.live_config, components.report_cordon);
  Response response;
  for (const auto& resource : request.resources) {
    if (auto result = results.extract(KeyOf(resource)))
      response.responses.push_back(std::move(result.mapped()));
  }
  co_return response;
}

}  // namespace

void AddAlterConfigApis(ApiTable& table, controller::Controller& controller, Forwarder forwarder,
                        const LiveConfig& live_config, const metadata::MetadataCache& metadata,
                        SecurityCheck check_security, CordonReporter report_cordon) {
  const AlterConfigComponents components{
      controller, forwarder, live_config, metadata, std::move(check_security), std::move(report_cordon)};
  table.Add(Route::kLocalOrEnvelope, {0, 2}, CheckedByHandler(),
            &HandleAlterConfigs<AlterConfigsRequest, AlterConfigsResponse>, components);
  table.Add(Route::kLocalOrEnvelope, {0, 1}, CheckedByHandler(),
            &HandleAlterConfigs<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>, components);
}

}  // namespace dohle::server
