// The preprocessing that a broker applies to AlterConfigs and IncrementalAlterConfigs requests before it
// forwards them to the active controller. It corresponds to Apache Kafka's ConfigAdminManager.
//
// BROKER resources are validated against this broker's configuration. BROKER_LOGGER resources are applied
// locally and never forwarded. Resources that fail validation are not forwarded either.
//
// The functions run on the executor of the request's connection.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/api/controller_call.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/config/abbreviate.h"
#include "broker/server/config/config_alter.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/env/yield.h"
#include "lib/kafka/text.h"

namespace dohle::server {

class RequestContext;

// The requested changes to one resource.
struct ResourceChange {
  // The resource type, as it is encoded in the Kafka protocol.
  int8_t type = 0;
  std::string name;
  std::vector<ConfigChange> changes;
  // True for AlterConfigs, which removes all settings that the request does not list.
  bool replaces_all = false;
  bool validate_only = false;
};

// Validates `resource`, and applies it if it is a BROKER_LOGGER resource. Returns the final result if the
// resource was rejected or handled locally. That result may be a success. Returns nullopt if the resource
// must be forwarded to the active controller.
//
// On a controller listener the function always returns nullopt, because such a request has already been
// checked by a broker or is not addressed to a particular broker.
std::optional<ConfigError> PreprocessLocally(const RequestContext& context, const ResourceChange& resource);

// The type and the name of a resource.
using ResourceKey = std::pair<int8_t, std::string>;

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

// Calls PreprocessLocally() for each resource of `request`, and returns the results that are final. The remaining
// resources are appended to `forward`, which then borrows from `request`. A resource that appears more than
// once is rejected with INVALID_REQUEST.
//
// `to_change` converts a resource of the request to a ResourceChange. The function yields periodically, so
// that a large request does not block the event loop.
template <typename Request, typename Result, typename ToChange>
env::Task<std::map<ResourceKey, Result>> PreprocessResources(const RequestContext& context,
                                                             const Request& request, Request* forward,
                                                             ToChange to_change) {
  constexpr size_t kSettingsPerTurn = 500;
  env::Pace pace(kSettingsPerTurn);
  std::map<ResourceKey, int> times;
  const auto key_of = [](const auto& resource) {
    return ResourceKey(resource.resource_type, std::string(resource.resource_name.view()));
  };
  for (const auto& resource : request.resources) {
    ++times[key_of(resource)];
    if (pace.IsPauseDue()) co_await env::Yield();
  }
  std::map<ResourceKey, Result> settled;
  forward->validate_only = request.validate_only;
  for (const auto& resource : request.resources) {
    if (pace.IsPauseDue(1 + resource.configs.size())) co_await env::Yield();
    const ResourceKey key = key_of(resource);
    std::optional<ConfigError> reply = times[key] > 1 ? ConfigError{ConfigErrorCode::kInvalidRequest,
                                                                    "Each resource must appear at most once."}
                                                      : PreprocessLocally(context, to_change(resource));
    if (reply) {
      settled.emplace(key, MakeAlterResult<Result>(key, static_cast<int16_t>(reply->code), reply->message));
    } else {
      forward->resources.push_back(resource);
    }
  }
  co_return settled;
}

// Adds the results for the resources in `forward` to `answers`. `done` is the controller's response. If
// `done` is an error, every forwarded resource gets that error.
template <typename Request, typename Response, typename Result>
void AddControllerResults(const Request& forward, StatusOr<Response> done,
                          std::map<ResourceKey, Result>* answers) {
  if (done.ok()) {
    for (Result& result : done->responses) {
      ResourceKey key(result.resource_type, std::string(result.resource_name.view()));
      answers->emplace(std::move(key), std::move(result));
    }
    return;
  }
  for (const auto& requested : forward.resources) {
    const ResourceKey key(requested.resource_type, std::string(requested.resource_name.view()));
    answers->emplace(key, MakeAlterResult<Result>(key, Code(ControllerError(done.status())),
                                                  ControllerMessage(done.status())));
  }
}

// Builds the response from `answers`, with one result for each distinct resource in the order of `request`.
template <typename Request, typename Response, typename Result>
Response InOrder(const Request& request, std::map<ResourceKey, Result> answers) {
  Response response;
  for (const auto& resource : request.resources) {
    auto found = answers.find({resource.resource_type, std::string(resource.resource_name.view())});
    if (found == answers.end()) continue;
    response.responses.push_back(std::move(found->second));
    answers.erase(found);
  }
  return response;
}

}  // namespace dohle::server
