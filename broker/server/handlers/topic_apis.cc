#include "broker/server/handlers/topic_apis.h"

#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/server/api/error_mapping.h"
#include "broker/server/config/broker_config.h"
#include "lib/env/yield.h"
#include "lib/kafka/messages/create_partitions_request.h"
#include "lib/kafka/messages/create_partitions_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"
#include "lib/kafka/messages/delete_topics_request.h"
#include "lib/kafka/messages/delete_topics_response.h"

namespace dohle::server {
namespace {

using kafka::CreateTopicsRequest;
using kafka::CreateTopicsResponse;
using kafka::DeleteTopicsRequest;
using kafka::DeleteTopicsResponse;

constexpr int16_t kFirstVersionWithConfigs = 5;
constexpr size_t kMaxDescribedAtOnce = 20;

// Adds the configuration of each new topic to the response, as DescribeConfigs would report it (KIP-525).
env::Task<void> AddConfigs(const LiveConfig& live_config, const metadata::MetadataCache& metadata,
                           const CreateTopicsRequest& request, CreateTopicsResponse* response) {
  std::map<std::string_view, const CreateTopicsRequest::CreatableTopic*> requested;
  for (const auto& topic : request.topics) requested.emplace(topic.name.view(), &topic);
  const metadata::ImagePtr image = metadata.Current();
  const ConfigView view = live_config.ViewOf(*image);
  env::YieldCounter yield_counter(kMaxDescribedAtOnce);
  for (auto& result : response->topics) {
    const auto topic = requested.find(result.name.view());
    if (result.error_code != 0 || topic == requested.end()) continue;
    // Describing many topics without a pause would block the other connections of this event loop.
    if (yield_counter.IsPauseDue()) co_await env::Yield();
    metadata::ConfigMap overrides;
    for (const auto& config : topic->second->configs) {
      if (config.value) overrides.emplace(config.name.view(), config.value->view());
    }
    result.configs.emplace();
    for (ConfigEntry& reply : view.DescribeTopic(overrides)) {
      CreateTopicsResponse::CreatableTopicConfigs config;
      config.name = kafka::Text(std::move(reply.name));
      if (reply.value) config.value = kafka::Text(std::move(*reply.value));
      config.read_only = reply.read_only;
      config.config_source = static_cast<int8_t>(reply.source);
      config.is_sensitive = reply.sensitive;
      result.configs->push_back(std::move(config));
    }
  }
}

// Serves CreateTopics (key 19). From version 5 on, the response includes each topic's configuration
// (KIP-525).
env::Task<CreateTopicsResponse> HandleCreateTopics(RequestContext& context,
                                                   const CreateTopicsRequest& request,
                                                   controller::Controller& controller,
                                                   const LiveConfig& live_config,
                                                   const metadata::MetadataCache& metadata) {
  context.AllowNext();
  auto outcome = co_await controller.CreateTopics(request);
  if (outcome.ok()) {
    if (context.api_version >= kFirstVersionWithConfigs)
      co_await AddConfigs(live_config, metadata, request, &*outcome);
    co_return std::move(*outcome);
  }
  CreateTopicsResponse failed;
  for (const auto& requested : request.topics) {
    CreateTopicsResponse::CreatableTopicResult result;
    result.name = requested.name;
    result.error_code = Code(ControllerError(outcome.status()));
    result.error_message = ControllerMessage(outcome.status());
    failed.topics.push_back(std::move(result));
  }
  co_return failed;
}

// Serves CreatePartitions (key 37), which adds partitions to existing topics.
env::Task<kafka::CreatePartitionsResponse> HandleCreatePartitions(
    RequestContext& context, const kafka::CreatePartitionsRequest& request,
    controller::Controller& controller) {
  context.AllowNext();
  auto outcome = co_await controller.CreatePartitions(request);
  if (outcome.ok()) co_return std::move(*outcome);
  kafka::CreatePartitionsResponse failed;
  for (const auto& requested : request.topics) {
    kafka::CreatePartitionsResponse::CreatePartitionsTopicResult result;
    result.name = requested.name;
    result.error_code = Code(ControllerError(outcome.status()));
    result.error_message = ControllerMessage(outcome.status());
    failed.results.push_back(std::move(result));
  }
  co_return failed;
}

DeleteTopicsResponse RefuseDeletions(const DeleteTopicsRequest& request, kafka::ErrorCode error,
                                     std::string_view message) {
  DeleteTopicsResponse response;
  const auto refuse = [&](std::optional<kafka::Text> name, const TopicId& id) {
    DeleteTopicsResponse::DeletableTopicResult result;
    result.name = std::move(name);
    result.topic_id = id;
    result.error_code = Code(error);
    result.error_message = kafka::Text::Copy(message);
    response.responses.push_back(std::move(result));
  };
  for (const auto& topic : request.topics) refuse(topic.name, topic.topic_id);
  for (const auto& name : request.topic_names) refuse(name, TopicId());
  return response;
}

// Serves DeleteTopics (key 20), which deletes topics by name or by id.
env::Task<DeleteTopicsResponse> HandleDeleteTopics(RequestContext& context,
                                                   const DeleteTopicsRequest& request,
                                                   controller::Controller& controller,
                                                   const BrokerConfig& config) {
  context.AllowNext();
  if (!config.delete_topic_enable) {
    // TOPIC_DELETION_DISABLED was introduced in version 3.
    const auto error = context.api_version < 3 ? kafka::ErrorCode::kInvalidRequest
                                               : kafka::ErrorCode::kTopicDeletionDisabled;
    co_return RefuseDeletions(request, error, "Topic deletion is disabled.");
  }
  auto outcome = co_await controller.DeleteTopics(request);
  if (outcome.ok()) co_return std::move(*outcome);
  co_return RefuseDeletions(request, ControllerError(outcome.status()), Message(outcome.status()));
}

}  // namespace

void AddTopicApis(ApiTable& table, controller::Controller& controller, const LiveConfig& live_config,
                  const metadata::MetadataCache& metadata) {
  table.Add(Route::kActiveController, {2, 7}, &HandleCreateTopics, controller, live_config, metadata);
  table.Add(Route::kActiveController, {0, 3}, &HandleCreatePartitions, controller);
  table.Add(Route::kActiveController, {1, 6}, &HandleDeleteTopics, controller,
            live_config.startup_config().config);
}

}  // namespace dohle::server
