#include "broker/server/node/auto_topic_creation.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/server/config/internal_topics.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"

namespace dohle::server {
namespace {

using kafka::CreateTopicsRequest;

constexpr int32_t kBrokerDefault = -1;
// The timeout can be short, because clients retry.
constexpr absl::Duration kCreationTimeout = absl::Seconds(5);
// The controller refuses a whole request that needs more than 10,000 records. This limit is much lower, so
// that the brokers can create the logs before the client's request times out.
constexpr int64_t kMaxPartitionsPerRequest = 1000;
// A request that the controller refuses as too large is repeated with this many times fewer topics.
constexpr size_t kShrinkFactor = 10;

// The last version of CreateTopics that a mutation quota charges without refusing it (KIP-599), and the version
// that Apache Kafka uses for the topics of streams groups.
constexpr int16_t kLenientCreationVersion = 5;
constexpr int16_t kStrictCreationVersion = 7;
constexpr size_t kMaxRememberedCreations = 10'000;
constexpr size_t kMaxCreationFailureBytes = 512;

void AddConfig(std::string_view name, std::string value, CreateTopicsRequest::CreatableTopic* topic) {
  topic->configs.push_back({.name = name, .value = kafka::Text(std::move(value))});
}

// Applies Apache Kafka's settings for __consumer_offsets (GroupCoordinatorService.groupMetadataTopicConfigs).
void MakeOffsetsTopic(const BrokerConfig& config, CreateTopicsRequest::CreatableTopic* topic) {
  topic->num_partitions = config.offsets_topic_num_partitions;
  topic->replication_factor = config.offsets_topic_replication_factor;
  AddConfig("cleanup.policy", "compact", topic);
  AddConfig("segment.bytes", std::to_string(config.offsets_topic_segment_bytes), topic);
  AddConfig("compression.type", "producer", topic);
}

// Applies Apache Kafka's settings for __transaction_state (TransactionStateManager.transactionTopicConfigs).
void MakeTransactionTopic(const BrokerConfig& config, CreateTopicsRequest::CreatableTopic* topic) {
  topic->num_partitions = config.transaction_state_log_num_partitions;
  topic->replication_factor = config.transaction_state_log_replication_factor;
  AddConfig("cleanup.policy", "compact", topic);
  AddConfig("segment.bytes", std::to_string(config.transaction_state_log_segment_bytes), topic);
  AddConfig("compression.type", "uncompressed", topic);
  AddConfig("min.insync.replicas", std::to_string(config.transaction_state_log_min_isr), topic);
  AddConfig("unclean.leader.election.enable", "false", topic);
}

// Applies Apache Kafka's settings for __share_group_state (ShareCoordinatorService.shareGroupStateTopicConfigs).
void MakeShareStateTopic(const BrokerConfig& config, CreateTopicsRequest::CreatableTopic* topic) {
  topic->num_partitions = config.share_coordinator_state_topic_num_partitions;
  topic->replication_factor = config.share_coordinator_state_topic_replication_factor;
  AddConfig("cleanup.policy", "delete", topic);
  AddConfig("segment.bytes", std::to_string(config.share_coordinator_state_topic_segment_bytes), topic);
  AddConfig("compression.type", "producer", topic);
  AddConfig("min.insync.replicas", std::to_string(config.share_coordinator_state_topic_min_isr), topic);
  AddConfig("retention.ms", "-1", topic);
}

bool IsRefusedAsTooLarge(const kafka::CreateTopicsResponse& response) {
  return std::ranges::all_of(response.topics, [](const auto& result) {
    return static_cast<kafka::ErrorCode>(result.error_code) == kafka::ErrorCode::kPolicyViolation;
  });
}

// A copy of an OriginalClient that can outlive the client's request.
struct OwnedClient {
  kafka::Principal principal;
  std::string host;
  std::string client_id;
  int32_t correlation_id = 0;
};

OwnedClient CopyOfClient(const OriginalClient& client) {
  return {client.principal, std::string(client.host), std::string(client.client_id), client.correlation_id};
}

using CreationResult = StatusOr<kafka::client::DecodedResponse<kafka::CreateTopicsResponse>>;

env::Task<CreationResult> SendCreation(ControllerChannel& controller, const CreateTopicsRequest& request,
                                       const std::optional<OwnedClient>& owned,
                                       int16_t version = kLenientCreationVersion) {
  if (owned) {
    const OriginalClient client{owned->principal, owned->host, owned->client_id, owned->correlation_id};
    const std::string frame = EncodeRequestFrame(client, request, version);
    const kafka::EnvelopeRequest envelope = MakeEnvelope(client, frame);
    auto sent = co_await controller.Call<kafka::EnvelopeResponse>(envelope, kCreationTimeout);
    // kAborted means that this node is the active controller.
    if (!sent.ok() && !absl::IsAborted(sent.status())) co_return sent.status();
    if (sent.ok()) {
      const StatusOr<std::string_view> opened = OpenEnvelope(sent->message);
      if (!opened.ok()) co_return opened.status();
      auto response =
          DecodeResponseFrame<kafka::CreateTopicsResponse>(*opened, CreateTopicsRequest::kApiKey, version);
      if (!response.ok()) co_return response.status();
      auto& [buffer, message] = *sent;
      co_return CreationResult::value_type{std::move(buffer), *std::move(response)};
    }
  }
  co_return co_await controller.Call<kafka::CreateTopicsResponse>(request, kCreationTimeout);
}

env::Task<Status> CreateMissingTopics(const LoadedConfig& startup_config, ControllerChannel& controller,
                                      std::vector<std::string> names, std::optional<OwnedClient> client) {
  const BrokerConfig& config = startup_config.config;
  CreateTopicsRequest request;
  request.automatic = true;
  int64_t partitions = 0;
  for (const std::string& name : names) {
    CreateTopicsRequest::CreatableTopic topic;
    topic.name = name;
    // As in Apache Kafka, a value that is set on this broker overrides the controller's default.
    const EffectiveValues& values = startup_config.values;
    topic.num_partitions = values.Set("num.partitions") ? config.num_partitions : kBrokerDefault;
    topic.replication_factor = static_cast<int16_t>(
        values.Set("default.replication.factor") ? config.default_replication_factor : kBrokerDefault);
    if (name == kConsumerOffsetsTopic) MakeOffsetsTopic(config, &topic);
    if (name == kTransactionStateTopic) MakeTransactionTopic(config, &topic);
    if (name == kShareGroupStateTopic) MakeShareStateTopic(config, &topic);
    partitions += std::max(1, topic.num_partitions);
    if (partitions > kMaxPartitionsPerRequest && !request.topics.empty()) break;
    request.topics.push_back(std::move(topic));
  }
  CreationResult created = co_await SendCreation(controller, request, client);
  // This broker does not know the controller's default number of partitions, so it finds a size by trial.
  while (created.ok() && request.topics.size() > 1 && IsRefusedAsTooLarge(created->message)) {
    request.topics.resize(std::max<size_t>(1, request.topics.size() / kShrinkFactor));
    created = co_await SendCreation(controller, request, client);
  }
  if (!created.ok()) co_return created.status();
  for (const auto& result : created->message.topics) {
    const auto error = static_cast<kafka::ErrorCode>(result.error_code);
    if (error == kafka::ErrorCode::kNone || error == kafka::ErrorCode::kTopicAlreadyExists) continue;
    // One line is enough, because the topics of a request usually fail for the same reason.
    log::LimitedWarning("server", "Failed to create topic {} automatically: {} {}", result.name.view(),
                        kafka::Name(error),
                        result.error_message ? result.error_message->view() : std::string_view());
    break;
  }
  co_return OkStatus();
}

env::Task<Status> SendDeadLetterTopic(ControllerChannel& controller, std::string name) {
  CreateTopicsRequest request;
  request.automatic = true;
  CreateTopicsRequest::CreatableTopic& topic = request.topics.emplace_back();
  topic.name = name;
  topic.num_partitions = kBrokerDefault;
  topic.replication_factor = kBrokerDefault;
  AddConfig("errors.deadletterqueue.group.enable", "true", &topic);
  AddConfig("message.timestamp.type", "CreateTime", &topic);
  const auto created = co_await controller.Call<kafka::CreateTopicsResponse>(request, kCreationTimeout);
  if (!created.ok()) co_return created.status();
  if (created->message.topics.empty())
    co_return UnavailableError("the controller's response lacks the topic");
  const auto& result = created->message.topics.front();
  co_return kafka::client::StatusFromKafka(
      result.error_code, result.error_message ? result.error_message->view() : std::string_view());
}

}  // namespace

env::Task<Status> CreateDeadLetterTopic(ControllerChannel& controller, std::string name) {
  return controller.RunForDataPath(SendDeadLetterTopic(controller, std::move(name)));
}

env::Task<void> CreateTopicsAutomatically(const LoadedConfig& startup_config, ControllerChannel& controller,
                                          std::vector<std::string> names, const OriginalClient* client) {
  std::optional<OwnedClient> owned;
  if (client != nullptr) owned = CopyOfClient(*client);
  env::Task<Status> creation =
      CreateMissingTopics(startup_config, controller, std::move(names), std::move(owned));
  // After a failure, the client sees that its topic is missing, and retries.
  (void)co_await controller.RunForDataPath(std::move(creation));
}

struct StreamsTopicCreator::Creation {
  std::vector<Topic> topics;
  std::optional<OwnedClient> client;
  ChargeQuota charge;
  absl::Duration retry_after;
};

env::Task<std::vector<StreamsTopicCreator::Failure>> StreamsTopicCreator::Create(
    const std::vector<Topic>& topics, const OriginalClient& client, ChargeQuota charge,
    absl::Duration retry_after) {
  auto creation =
      std::make_shared<Creation>(Claim(topics), CopyOfClient(client), std::move(charge), retry_after);
  if (!creation->topics.empty()) (void)co_await controller_.RunForDataPath(Send(std::move(creation)));
  std::vector<Failure> failures;
  const MutexLock lock(mutex_);
  for (const Topic& topic : topics) {
    const auto attempt = attempts_.find(topic.name.view());
    if (attempt != attempts_.end() && !attempt->second.failure.empty())
      failures.push_back({attempt->first, attempt->second.failure});
  }
  co_return failures;
}

std::vector<StreamsTopicCreator::Topic> StreamsTopicCreator::Claim(const std::vector<Topic>& topics) {
  const env::MonotonicTime now = clock_.Now();
  const MutexLock lock(mutex_);
  std::vector<Topic> claimed;
  int64_t partitions = 0;
  for (const Topic& topic : topics) {
    const auto attempt = attempts_.find(topic.name.view());
    if (attempt != attempts_.end() && now < attempt->second.until) continue;
    partitions += topic.num_partitions;
    if (partitions > kMaxPartitionsPerRequest && !claimed.empty()) break;
    Topic& copy = claimed.emplace_back(topic);
    copy.name = kafka::Text::Copy(topic.name);
    for (auto& config : copy.configs) {
      config.name = kafka::Text::Copy(config.name);
      if (config.value) config.value = kafka::Text::Copy(*config.value);
    }
  }
  if (claimed.empty()) return claimed;
  std::erase_if(attempts_, [now](const auto& entry) { return entry.second.until <= now; });
  // A forgotten attempt only causes an early retry. The claim expires because the channel may drop the work.
  while (attempts_.size() + claimed.size() > kMaxRememberedCreations) attempts_.erase(attempts_.begin());
  for (const Topic& topic : claimed) attempts_[std::string(topic.name.view())] = {now + 2 * kCreationTimeout};
  DOHLE_CHECK(attempts_.size() <= kMaxRememberedCreations);
  return claimed;
}

env::Task<Status> StreamsTopicCreator::Send(std::shared_ptr<Creation> creation) {
  DOHLE_CHECK(!creation->topics.empty());
  const bool charges = creation->charge && controller_.is_local();
  CreateTopicsRequest request;
  request.automatic = true;
  for (Topic& topic : creation->topics) {
    if (!charges || creation->charge(topic.num_partitions)) {
      request.topics.push_back(std::move(topic));
    } else {
      Finish(topic.name, kafka::Name(kafka::ErrorCode::kThrottlingQuotaExceeded), creation->retry_after);
    }
  }
  if (request.topics.empty()) co_return OkStatus();
  const CreationResult created =
      co_await SendCreation(controller_, request, creation->client, kStrictCreationVersion);
  std::map<std::string_view, const kafka::CreateTopicsResponse::CreatableTopicResult*> results;
  for (size_t i = 0; created.ok() && i < created->message.topics.size(); ++i)
    results[created->message.topics[i].name] = &created->message.topics[i];
  for (const Topic& topic : request.topics) {
    const auto* result = results[topic.name];
    const auto error = result != nullptr ? static_cast<kafka::ErrorCode>(result->error_code)
                                         : kafka::ErrorCode::kRequestTimedOut;
    if (charges && error != kafka::ErrorCode::kNone) creation->charge(-int64_t{topic.num_partitions});
    std::string_view failure;
    if (error != kafka::ErrorCode::kNone && error != kafka::ErrorCode::kTopicAlreadyExists) {
      const bool explained = result != nullptr && result->error_message && !result->error_message->empty();
      failure = explained ? result->error_message->view() : kafka::Name(error);
    }
    Finish(topic.name, failure, creation->retry_after);
  }
  co_return created.status();
}

void StreamsTopicCreator::Finish(std::string_view topic, std::string_view failure,
                                 absl::Duration retry_after) {
  if (!failure.empty())
    log::LimitedWarning("server", "Failed to create topic {} for a streams group: {:.512}", topic, failure);
  const MutexLock lock(mutex_);
  const auto attempt = attempts_.find(topic);
  if (attempt == attempts_.end()) return;
  if (failure.empty()) {
    attempts_.erase(attempt);
  } else {
    attempt->second = {clock_.Now() + retry_after, std::string(failure.substr(0, kMaxCreationFailureBytes))};
  }
}

}  // namespace dohle::server
