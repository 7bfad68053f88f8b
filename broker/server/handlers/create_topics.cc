#include "broker/server/handlers/create_topics.h"

#include <map>
#include <string_view>
#include <utility>

#include "broker/controller/controller.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/controller_call.h"
#include "broker/server/api/services.h"
#include "broker/server/dynamic_config/broker_config_view.h"
#include "broker/server/network/request_context.h"
#include "lib/env/yield.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"

namespace dohle::server {
namespace {

using kafka::CreateTopicsRequest;
using kafka::CreateTopicsResponse;

constexpr int16_t kFirstVersionWithConfigs = 5;
constexpr size_t kMaxDescribedAtOnce = 20;

// Adds the configuration of each new topic to the response, as DescribeConfigs would report it (KIP-525).
env::Task<void> AddConfigs(RequestContext& context, const CreateTopicsRequest& request,
                           CreateTopicsResponse* response) {
  std::map<std::string_view, const CreateTopicsRequest::CreatableTopic*> requested;
  for (const auto& topic : request.topics) requested.emplace(topic.name.view(), &topic);
  const metadata::ImagePtr image = context.services.metadata.Current();
  const ConfigView view = BrokerView(context.services, *image);
  env::Pace pace(kMaxDescribedAtOnce);
  for (auto& result : response->topics) {
    const auto topic = requested.find(result.name.view());
    if (result.error_code != 0 || topic == requested.end()) continue;
    // Describing many topics without a pause would block the other connections of this event loop.
    if (pace.IsPauseDue()) co_await env::Yield();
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

}  // namespace

env::Task<CreateTopicsResponse> CreateTopicsHandler::Handle(RequestContext& context,
                                                            const CreateTopicsRequest& request) {
  context.AllowNext();
  auto done = co_await context.services.controller.CreateTopics(request);
  if (done.ok()) {
    if (context.api_version >= kFirstVersionWithConfigs) co_await AddConfigs(context, request, &*done);
    co_return std::move(*done);
  }
  CreateTopicsResponse failed;
  for (const auto& requested : request.topics) {
    CreateTopicsResponse::CreatableTopicResult result;
    result.name = requested.name;
    result.error_code = Code(ControllerError(done.status()));
    result.error_message = ControllerMessage(done.status());
    failed.topics.push_back(std::move(result));
  }
  co_return failed;
}

}  // namespace dohle::server
