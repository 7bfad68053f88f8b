#include "broker/server/handlers/topic_apis.h"

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/controller/api_error.h"
#include "broker/controller/create_topics.h"
#include "broker/controller/decision_runner.h"
#include "broker/controller/delete_topics.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/handlers/topic_mutations.h"
#include "lib/env/time_slice.h"

namespace dohle::server {
namespace {

using kafka::CreateTopicsRequest;
using kafka::CreateTopicsResponse;
using kafka::DeleteTopicsRequest;
using kafka::DeleteTopicsResponse;

constexpr int16_t kFirstVersionWithConfigs = 5;
constexpr size_t kMaxDescribedAtOnce = 20;

// Removes the topics on which the client may not perform `operation`, and returns one error entry with
// `message` for each distinct name. The entries borrow the names from the original request.
template <typename Result, typename Topic>
std::vector<Result> TakeUnauthorizedTopics(const RequestContext& context, AclOperation operation,
                                           const std::optional<kafka::Text>& message,
                                           std::vector<Topic>& topics) {
  std::vector<Result> refused;
  std::set<kafka::Text> reported;
  std::erase_if(topics, [&](const Topic& topic) {
    const kafka::ErrorCode refusal = Authorize(context, operation, AclResource::Topic(topic.name));
    if (refusal == kafka::ErrorCode::kNone) return false;
    if (!reported.insert(topic.name).second) return true;
    refused.push_back({.name = topic.name, .error_code = Code(refusal), .error_message = message});
    return true;
  });
  return refused;
}

// Adds one entry for each topic, with the error of a failed call to the controller.
template <typename Result, typename Topic>
void FailTopics(const std::vector<Topic>& topics, const Status& status, std::vector<Result>* results) {
  for (const Topic& topic : topics)
    results->push_back({.name = topic.name,
                        .error_code = Code(ControllerError(status)),
                        .error_message = ControllerMessage(status)});
}

// Hides the settings of each new topic whose configuration the client may not describe (KIP-525).
void HideConfigs(const RequestContext& context, CreateTopicsResponse* response) {
  for (auto& result : response->topics) {
    if (result.error_code != 0) continue;
    result.topic_config_error_code = Code(Authorize(context, AclOperation::kDescribeConfigs,
                                                    AclResource::Topic(result.name), Audit::kIfAllowed));
    if (result.topic_config_error_code == 0) continue;
    result.num_partitions = -1;
    result.replication_factor = -1;
    result.configs.emplace();
  }
}

// Adds the configuration of each new topic to the response, as DescribeConfigs would report it (KIP-525).
env::Task<void> AddConfigs(const LiveConfig& live_config, const metadata::MetadataCache& metadata,
                           const CreateTopicsRequest& request, CreateTopicsResponse* response) {
  std::map<std::string_view, const CreateTopicsRequest::CreatableTopic*> requested;
  for (const auto& topic : request.topics) requested.emplace(topic.name.view(), &topic);
  const metadata::ImagePtr image = metadata.Current();
  const auto view = live_config.ViewOf(*image);
  auto slice = env::TimeSlice::WithMaxWork(kMaxDescribedAtOnce);
  for (auto& result : response->topics) {
    const auto topic = requested.find(result.name.view());
    if (result.error_code != 0 || result.topic_config_error_code != 0 || topic == requested.end()) continue;
    // Describing many topics without a pause would block the other connections of this event loop.
    if (slice.IsOver()) co_await slice.Pause();
    metadata::ConfigMap overrides;
    for (const auto& config : topic->second->configs) {
      if (config.value) overrides.emplace(config.name.view(), config.value->view());
    }
    // The controller adds remote.storage.enable if tiering is the default.
    for (const auto& stored : image->configs.Topic(result.name.view())) overrides.insert(stored);
    result.configs.emplace();
    for (ConfigEntry& reply : view->DescribeTopic(overrides)) {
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
  std::optional<CreateTopicsRequest> permitted;
  std::vector<CreateTopicsResponse::CreatableTopicResult> refused;
  if (!IsAllowedOnCluster(context, AclOperation::kCreate)) {
    refused = TakeUnauthorizedTopics<CreateTopicsResponse::CreatableTopicResult>(
        context, AclOperation::kCreate, kafka::Text("Authorization failed."),
        permitted.emplace(request).topics);
  }
  TopicMutations mutations(context);
  if (mutations.limited()) {
    mutations.Admit(metadata.Current()->topics, live_config.Current()->config.num_partitions,
                    permitted ? *permitted : permitted.emplace(request), refused);
  }
  const CreateTopicsRequest& served = permitted ? *permitted : request;
  auto outcome = co_await controller.runner().ServeClient(controller::CreateTopics, served,
                                                          context.connection.share_name());
  mutations.Settle(outcome.ok() ? &outcome->topics : nullptr);
  if (outcome.ok()) {
    if (context.api_version >= kFirstVersionWithConfigs) {
      HideConfigs(context, &*outcome);
      co_await AddConfigs(live_config, metadata, request, &*outcome);
    }
    outcome->topics.insert(outcome->topics.end(), refused.begin(), refused.end());
    co_return std::move(*outcome);
  }
  CreateTopicsResponse failed;
  FailTopics(request.topics, outcome.status(), &failed.topics);
  co_return failed;
}

// Serves CreatePartitions (key 37), which adds partitions to existing topics.
env::Task<kafka::CreatePartitionsResponse> HandleCreatePartitions(
    RequestContext& context, const kafka::CreatePartitionsRequest& request,
    controller::Controller& controller, const metadata::MetadataCache& metadata) {
  context.AllowNext();
  using Result = kafka::CreatePartitionsResponse::CreatePartitionsTopicResult;
  std::optional<kafka::CreatePartitionsRequest> permitted;
  std::vector<Result> refused;
  if (context.authorizer != nullptr) {
    refused = TakeUnauthorizedTopics<Result>(context, AclOperation::kAlter, std::nullopt,
                                             permitted.emplace(request).topics);
  }
  TopicMutations mutations(context);
  if (mutations.limited())
    mutations.Admit(metadata.Current()->topics, permitted ? *permitted : permitted.emplace(request), refused);
  const kafka::CreatePartitionsRequest& served = permitted ? *permitted : request;
  auto outcome = co_await controller.CreatePartitions(served, context.connection.share_name());
  mutations.Settle(outcome.ok() ? &outcome->results : nullptr);
  if (outcome.ok()) {
    outcome->results.insert(outcome->results.end(), refused.begin(), refused.end());
    co_return std::move(*outcome);
  }
  kafka::CreatePartitionsResponse failed;
  FailTopics(request.topics, outcome.status(), &failed.results);
  co_return failed;
}

DeleteTopicsResponse RefuseDeletions(const DeleteTopicsRequest& request, kafka::ErrorCode error,
                                     std::string_view message) {
  DeleteTopicsResponse response;
  const auto refuse = [&](std::optional<kafka::Text> name, const TopicId& id) {
    response.responses.push_back({.name = std::move(name),
                                  .topic_id = id,
                                  .error_code = Code(error),
                                  .error_message = kafka::Text::Copy(message)});
  };
  for (const auto& topic : request.topics) refuse(topic.name, topic.topic_id);
  for (const auto& name : request.topic_names) refuse(name, TopicId());
  return response;
}

using TopicDeletionResult = DeleteTopicsResponse::DeletableTopicResult;

TopicDeletionResult FailedDeletion(std::optional<kafka::Text> name, const TopicId& id,
                                   kafka::ErrorCode error) {
  TopicDeletionResult result;
  result.name = std::move(name);
  result.topic_id = id;
  // This provides the same message as the controller has for a topic that does not exist.
  controller::SetError(controller::ApiError(error), &result);
  if (!result.error_message) SetRefusal(error, &result);
  return result;
}

// Returns the error entry if the client may not delete the topic. Only a client that may describe the topic
// learns whether the name exists.
std::optional<TopicDeletionResult> RefusalOfDeletion(const RequestContext& context,
                                                     const metadata::TopicsImage& topics,
                                                     const kafka::Text& name) {
  kafka::ErrorCode refusal = Authorize(context, AclOperation::kDescribe, AclResource::Topic(name));
  if (refusal != kafka::ErrorCode::kNone) return FailedDeletion(name, TopicId(), refusal);
  refusal = Authorize(context, AclOperation::kDelete, AclResource::Topic(name));
  if (refusal == kafka::ErrorCode::kNone) return std::nullopt;
  if (topics.Find(name.view()) == nullptr) refusal = kafka::ErrorCode::kUnknownTopicOrPartition;
  return FailedDeletion(name, TopicId(), refusal);
}

// Like the function above. Only a client that may describe the topic learns its name. An unknown id does not
// reach the controller, which may know a newer topic whose name has not been authorized.
std::optional<TopicDeletionResult> RefusalOfDeletion(const RequestContext& context,
                                                     const metadata::TopicsImage& topics, const TopicId& id) {
  const metadata::TopicImage* topic = topics.Find(id);
  if (topic == nullptr) return FailedDeletion(std::nullopt, id, kafka::ErrorCode::kUnknownTopicId);
  const AclResource resource = AclResource::Topic(topic->name);
  const kafka::ErrorCode refusal = Authorize(context, AclOperation::kDelete, resource);
  if (refusal == kafka::ErrorCode::kNone) return std::nullopt;
  if (!IsAllowed(context, AclOperation::kDescribe, resource))
    return FailedDeletion(std::nullopt, id, refusal);
  return FailedDeletion(kafka::Text::Copy(topic->name), id, refusal);
}

// Removes the topics that the client may not delete from `request`, and returns their error entries.
std::vector<TopicDeletionResult> TakeUnauthorizedDeletions(const RequestContext& context,
                                                           const metadata::TopicsImage& topics,
                                                           DeleteTopicsRequest& request) {
  std::vector<TopicDeletionResult> refused;
  const auto refuse = [&](const auto& topic) {
    std::optional<TopicDeletionResult> result = RefusalOfDeletion(context, topics, topic);
    if (result) refused.push_back(*result);
    return result.has_value();
  };
  std::erase_if(request.topic_names, refuse);
  std::erase_if(request.topics, [&](const auto& topic) {
    // The controller rejects an entry that has both a name and an id, or neither.
    if (topic.name.has_value() != topic.topic_id.is_zero()) return false;
    return topic.name ? refuse(*topic.name) : refuse(topic.topic_id);
  });
  return refused;
}

// Serves DeleteTopics (key 20), which deletes topics by name or by id.
env::Task<DeleteTopicsResponse> HandleDeleteTopics(RequestContext& context,
                                                   const DeleteTopicsRequest& request,
                                                   controller::Controller& controller,
                                                   const BrokerConfig& config,
                                                   const metadata::MetadataCache& metadata) {
  context.AllowNext();
  if (!config.delete_topic_enable) {
    // TOPIC_DELETION_DISABLED was introduced in version 3.
    const auto error = context.api_version < 3 ? kafka::ErrorCode::kInvalidRequest
                                               : kafka::ErrorCode::kTopicDeletionDisabled;
    co_return RefuseDeletions(request, error, "Topic deletion is disabled.");
  }
  std::optional<DeleteTopicsRequest> permitted;
  std::vector<TopicDeletionResult> refused;
  if (!IsAllowedOnCluster(context, AclOperation::kDelete))
    refused = TakeUnauthorizedDeletions(context, metadata.Current()->topics, permitted.emplace(request));
  TopicMutations mutations(context);
  if (mutations.limited())
    mutations.Admit(metadata.Current()->topics, permitted ? *permitted : permitted.emplace(request), refused);
  const DeleteTopicsRequest& served = permitted ? *permitted : request;
  auto outcome = co_await controller.runner().ServeClient(controller::DeleteTopics, served,
                                                          context.connection.share_name());
  mutations.Settle(outcome.ok() ? &outcome->responses : nullptr);
  if (outcome.ok()) {
    outcome->responses.insert(outcome->responses.end(), refused.begin(), refused.end());
    co_return std::move(*outcome);
  }
  co_return RefuseDeletions(request, ControllerError(outcome.status()), Message(outcome.status()));
}

}  // namespace

void AddTopicApis(ApiTable& table, controller::Controller& controller, const LiveConfig& live_config,
                  const metadata::MetadataCache& metadata) {
  table.Add(Route::kActiveController, {2, 7}, CheckedByHandler(), &HandleCreateTopics, controller,
            live_config, metadata);
  table.Add(Route::kActiveController, {0, 3}, CheckedByHandler(), &HandleCreatePartitions, controller,
            metadata);
  table.Add(Route::kActiveController, {1, 6}, CheckedByHandler(), &HandleDeleteTopics, controller,
            live_config.startup_config().config, metadata);
}

}  // namespace dohle::server
