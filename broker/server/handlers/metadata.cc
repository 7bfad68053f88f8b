#include "broker/server/handlers/metadata.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "broker/controller/replica_lists.h"
#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/node/auto_topic_creation.h"
#include "lib/base/rule.h"
#include "lib/base/string_map.h"
#include "lib/env/sleep.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/replica_id.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::MetadataRequest;
using kafka::MetadataResponse;
using metadata::MetadataImage;

constexpr int16_t kFirstVersionWithNullForAll = 1;
constexpr int16_t kFirstVersionWithAutoCreationFlag = 4;
constexpr int16_t kFirstVersionWithListenerNotFound = 6;
// Versions 10 and 11 have a topic id field, but Apache Kafka does not support lookups by id in them
// (KAFKA-10774).
constexpr int16_t kFirstVersionWithLookupById = 12;
// The handler yields after this many partitions. Describing 100,000 partitions at once would block the event
// loop for tens of milliseconds.
constexpr size_t kMaxPartitionsAtOnce = 1000;
// One request creates at most this many topics. The others are reported as unknown, and they are created when
// the client retries.
constexpr size_t kMaxAutoCreatedTopics = 1000;

// A response waits this long for a growth. That exceeds KeyGrowthIntents::kMaxPrepareMs, and leaves Sarama, whose
// heartbeats wait behind the response, within its session timeout.
constexpr int64_t kMaxGrowthWaitMs = 4'000;
constexpr absl::Duration kGrowthPollInterval = absl::Milliseconds(10);

// The topics that a request names, each of them once. They point into the request.
using DistinctTopics = std::vector<const MetadataRequest::MetadataRequestTopic*>;

// The id decides if a topic has both an id and a name, because Java clients send an empty name with an id.
bool IsRequestedById(const MetadataRequest::MetadataRequestTopic& topic) {
  return !topic.name || topic.topic_id != TopicId();
}

env::Task<DistinctTopics> RemoveRepeatedTopics(const MetadataRequest& request) {
  DistinctTopics topics;
  if (!request.topics) co_return topics;
  absl::flat_hash_set<TopicId> ids;
  absl::flat_hash_set<std::string_view, StringHash> names;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& topic : *request.topics) {
    if (slice.IsOver()) co_await slice.Pause();
    const bool is_new =
        IsRequestedById(topic) ? ids.insert(topic.topic_id).second : names.insert(topic.name->view()).second;
    if (is_new) topics.push_back(&topic);
  }
  co_return topics;
}

// Removes the unavailable replicas from `partition`, as version 0 of the API requires.
void KeepReachable(const MetadataImage& image, std::string_view listener,
                   MetadataResponse::MetadataResponsePartition* partition) {
  const auto unreachable = [&](int32_t node) { return !IsReachable(image, NodeId(node), listener); };
  const size_t left_out =
      std::erase_if(partition->replica_nodes, unreachable) + std::erase_if(partition->isr_nodes, unreachable);
  if (left_out > 0 && partition->error_code == 0) {
    partition->error_code = Code(ErrorCode::kReplicaNotAvailable);
  }
}

MetadataResponse::MetadataResponsePartition DescribeMetadata(
    const RequestContext& context, const MetadataImage& image, PartitionIndex index,
    const metadata::PartitionRegistration& registration) {
  const std::string& listener = context.connection.listener_name;
  MetadataResponse::MetadataResponsePartition partition;
  partition.partition_index = index.value();
  partition.leader_id = registration.leader.value();
  partition.leader_epoch = registration.leader_epoch.value();
  partition.replica_nodes = controller::ToIds(registration.replicas);
  partition.isr_nodes = controller::ToIds(registration.isr);
  partition.offline_replicas = OfflineReplicas(image, registration, listener);
  const metadata::BrokerRegistration* leader = image.cluster.Broker(registration.leader);
  if (leader == nullptr || leader->Endpoint(listener) == nullptr) {
    const bool reports_listener =
        leader != nullptr && context.api_version >= kFirstVersionWithListenerNotFound;
    partition.error_code =
        Code(reports_listener ? ErrorCode::kListenerNotFound : ErrorCode::kLeaderNotAvailable);
    partition.leader_id = kNoNode.value();
  }
  if (context.api_version == 0) KeepReachable(image, listener, &partition);
  return partition;
}

// Returns whether a client should see no leader for a closed child, so that it queues its records. The child stores
// the records of other clients at once, unless it refuses late records. Dohle's own clients must not take it for offline.
bool HidesClosedLeaders(const kafka::KeyOrder& order, std::string_view software) {
  return WaitsForLeaders(software) || (!order.accepts_late_records && software != kafka::kDohleSoftwareName);
}

MetadataResponse::MetadataResponseTopic DescribeMetadata(const RequestContext& context,
                                                         const MetadataImage& image,
                                                         const metadata::TopicImage& topic, bool operations) {
  MetadataResponse::MetadataResponseTopic described;
  described.name = kafka::Text::Copy(topic.name);
  described.topic_id = topic.id;
  described.is_internal = IsInternalTopic(topic.name);
  if (operations)
    described.topic_authorized_operations = AuthorizedOperations(context, AclResource::Topic(topic.name));
  const std::optional<kafka::KeyOrder> order = image.KeyOrderOf(&topic);
  const kafka::KeyGrowth::Stage stage = order ? order->growths.stage() : kafka::KeyGrowth::Stage::kDone;
  // Another broker may already have told the client the new number of partitions.
  if (stage == kafka::KeyGrowth::Stage::kPreparing && DOHLE_RULE(hide_prepared_growths)) {
    described.error_code = Code(ErrorCode::kLeaderNotAvailable);
    return described;
  }
  const bool hides_leaders = stage == kafka::KeyGrowth::Stage::kSwitching && DOHLE_RULE(close_children) &&
                             HidesClosedLeaders(*order, context.connection.client_software_name);
  const int32_t count = topic.partition_count();
  described.partitions.reserve(static_cast<size_t>(count));
  for (PartitionIndex index(0); index < PartitionIndex(count); ++index) {
    const metadata::PartitionRegistration* registration = topic.Partition(index);
    if (registration == nullptr) continue;
    described.partitions.push_back(DescribeMetadata(context, image, index, *registration));
    // The entry has no error code, because some consumers stop after a few errors even if they do not read the partition.
    if (hides_leaders && order->growths.IsClosed(index))
      described.partitions.back().leader_id = kNoNode.value();
  }
  return described;
}

// Estimates the memory of a topic's description.
size_t DescriptionBytes(const MetadataResponse::MetadataResponseTopic& topic) {
  // This covers the heap blocks of a partition's lists of replicas.
  constexpr size_t kReplicaListBytes = 64;
  return sizeof(topic) + (topic.name ? topic.name->size() : 0) +
         topic.partitions.size() * (sizeof(MetadataResponse::MetadataResponsePartition) + kReplicaListBytes);
}

MetadataResponse::MetadataResponseTopic FailedTopic(std::string_view name, ErrorCode error) {
  MetadataResponse::MetadataResponseTopic refused;
  refused.name = kafka::Text::Copy(name);
  refused.error_code = Code(error);
  refused.is_internal = IsInternalTopic(name);
  return refused;
}

void AddReachableBrokers(const RequestContext& context, NodeId own_id,
                         const DepartedBrokers& departed_brokers, const MetadataImage& image,
                         MetadataResponse* response) {
  // While a whole cluster shuts down, the last broker can respond although all brokers are fenced. librdkafka
  // (observed with 2.16) forgets every broker that a response omits, and it never reconnects once it has forgotten
  // all of them. Such a response therefore lists the fenced brokers.
  bool all_fenced = true;
  for (const auto& [id, registration] : image.cluster.brokers) all_fenced = all_fenced && registration.fenced;
  for (const auto& [id, registration] : image.cluster.brokers) {
    const metadata::ListenerEndpoint* endpoint = registration.Endpoint(context.connection.listener_name);
    // A restarted broker serves clients a moment before its own metadata shows it as unfenced.
    const bool listed =
        all_fenced || id == own_id || !registration.fenced || departed_brokers.DepartedRecently(id);
    if (listed && endpoint != nullptr) ListBroker(registration, *endpoint, &response->brokers);
  }
}

bool LeadsAny(NodeId broker, const metadata::TopicImage* topic) {
  if (topic == nullptr) return false;
  for (const auto& [index, partition] : topic->partitions) {
    if (partition.leader == broker) return true;
  }
  return false;
}

const metadata::TopicImage* FindRequested(const MetadataImage& image,
                                          const MetadataRequest::MetadataRequestTopic& topic) {
  return IsRequestedById(topic) ? image.topics.Find(topic.topic_id) : image.topics.Find(topic.name->view());
}

// Returns whether `broker` leads a partition of `topics`. The list is empty if the request is for all topics,
// because such a client is not waiting for a particular leader.
bool IsLedBy(NodeId broker, const DistinctTopics& topics, const MetadataImage& image) {
  return std::any_of(topics.begin(), topics.end(),
                     [&](const auto* topic) { return LeadsAny(broker, FindRequested(image, *topic)); });
}

bool CreatesMissingTopics(const RequestContext& context, const BrokerConfig& config,
                          const MetadataRequest& request) {
  return config.auto_create_topics_enable &&
         (context.api_version < kFirstVersionWithAutoCreationFlag || request.allow_auto_topic_creation);
}

MetadataResponse::MetadataResponseTopic FailedTopicId(const TopicId& id, ErrorCode error) {
  auto refused = FailedTopic("", error);
  refused.name.reset();
  refused.topic_id = id;
  return refused;
}

// Returns the error entry for a topic that the client may not describe, or that it would create without the
// permission. An unknown id is answered too, because a later image could reveal its topic without a check.
std::optional<MetadataResponse::MetadataResponseTopic> RefusalOf(
    const RequestContext& context, const MetadataImage& image,
    const MetadataRequest::MetadataRequestTopic& requested, bool creates_missing) {
  if (IsRequestedById(requested)) {
    const metadata::TopicImage* topic = image.topics.Find(requested.topic_id);
    if (topic == nullptr) return FailedTopicId(requested.topic_id, ErrorCode::kUnknownTopicId);
    if (IsAllowed(context, AclOperation::kDescribe, AclResource::Topic(topic->name))) return std::nullopt;
    return FailedTopicId(requested.topic_id, ErrorCode::kTopicAuthorizationFailed);
  }
  const AclResource topic = AclResource::Topic(*requested.name);
  const bool may_describe = IsAllowed(context, AclOperation::kDescribe, topic);
  const bool creates = creates_missing && image.topics.Find(topic.name) == nullptr;
  if (may_describe && (!creates || IsAllowedOnCluster(context, AclOperation::kCreate) ||
                       IsAllowed(context, AclOperation::kCreate, topic))) {
    return std::nullopt;
  }
  auto refused = FailedTopic(topic.name, ErrorCode::kTopicAuthorizationFailed);
  if (!may_describe) refused.is_internal = false;
  return refused;
}

// Moves the topics that RefusalOf() rejects from `topics` to the response.
env::Task<void> RefuseUnauthorizedTopics(const RequestContext& context, const MetadataImage& image,
                                         bool creates_missing, DistinctTopics& topics,
                                         MetadataResponse* response) {
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto*& topic : topics) {
    if (slice.IsOver()) co_await slice.Pause();
    auto refused = RefusalOf(context, image, *topic, creates_missing);
    if (!refused) continue;
    response->topics.push_back(*std::move(refused));
    topic = nullptr;
  }
  std::erase(topics, nullptr);
}

// Returns the requested names that do not exist and may be created.
env::Task<std::vector<std::string>> ToCreate(bool creates_missing, const DistinctTopics& topics,
                                             const MetadataImage& image) {
  std::vector<std::string> missing;
  if (!creates_missing) co_return missing;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto* topic : topics) {
    if (slice.IsOver()) co_await slice.Pause();
    if (IsRequestedById(*topic)) continue;
    const std::string_view name = topic->name->view();
    if (image.topics.Find(name) == nullptr && !metadata::TopicNameProblem(name)) missing.emplace_back(name);
    if (missing.size() == kMaxAutoCreatedTopics) break;
  }
  std::sort(missing.begin(), missing.end());
  co_return missing;
}

bool UsesTopicIdsTooEarly(int16_t version, const MetadataRequest& request) {
  if (version >= kFirstVersionWithLookupById || !request.topics) return false;
  return std::ranges::any_of(*request.topics, IsRequestedById);
}

// Builds the response that Apache Kafka sends when it rejects the whole request.
MetadataResponse RefuseRequest(const MetadataRequest& request) {
  MetadataResponse response;
  response.cluster_id.reset();
  for (const auto& requested : *request.topics) {
    auto refused = FailedTopic(requested.name ? requested.name->view() : "", ErrorCode::kInvalidRequest);
    refused.topic_id = requested.topic_id;
    refused.is_internal = false;
    response.topics.push_back(std::move(refused));
  }
  return response;
}

MetadataResponse::MetadataResponseTopic DescribeOneTopic(
    const RequestContext& context, const MetadataImage& image,
    const MetadataRequest::MetadataRequestTopic& requested, bool operations) {
  if (IsRequestedById(requested)) {
    const metadata::TopicImage* topic = image.topics.Find(requested.topic_id);
    if (topic != nullptr) return DescribeMetadata(context, image, *topic, operations);
    return FailedTopicId(requested.topic_id, ErrorCode::kUnknownTopicId);
  }
  const std::string_view name = requested.name->view();
  if (const metadata::TopicImage* topic = image.topics.Find(name))
    return DescribeMetadata(context, image, *topic, operations);
  // An unknown topic is also reported if automatic creation has just failed, because most clients do not retry
  // after other errors.
  auto missing = FailedTopic(name, metadata::TopicNameProblem(name) ? ErrorCode::kInvalidTopicException
                                                                    : ErrorCode::kUnknownTopicOrPartition);
  if (operations)
    missing.topic_authorized_operations = AuthorizedOperations(context, AclResource::Topic(name));
  return missing;
}

// Waits while a suspected broker leads a requested topic, so that the response can name the new leader. See
// SuspectedBrokers.
env::Task<void> WaitForSuspectedLeaders(RequestContext& context, SuspectedBrokers& suspected,
                                        const DistinctTopics& topics, const MetadataImage& image) {
  for (const auto& [id, registration] : image.cluster.brokers) {
    if (!suspected.Suspects(id) || !IsLedBy(id, topics, image)) continue;
    context.AllowNext();
    co_await suspected.WaitWhileSuspected(id);
  }
}

// Returns whether the response should wait for the growth of one of `topics`, or of any topic for `all`.
bool ShouldAwaitGrowth(const MetadataImage& image, const DistinctTopics& topics, bool all) {
  const auto must_wait = [&](const metadata::TopicImage* topic) {
    const std::optional<kafka::KeyOrder> order = image.KeyOrderOf(topic);
    return order.has_value() && order->growths.stage() == kafka::KeyGrowth::Stage::kPreparing;
  };
  for (const auto* topic : topics) {
    if (must_wait(FindRequested(image, *topic))) return true;
  }
  if (!all) return false;
  for (const auto& [key, settings] : image.configs.by_resource) {
    if (settings.contains(kafka::kGrowthsProperty) &&
        must_wait(image.topics.Find(metadata::ConfigsImage::Resource(key).name)))
      return true;
  }
  return false;
}

// Returns the current image, after it has waited for the growths of the requested topics. It does not wait
// for a controller that has stopped writing, because that would also delay the connection's later responses.
env::Task<metadata::ImagePtr> WaitForGrowths(RequestContext& context, const metadata::MetadataCache& metadata,
                                             const DistinctTopics& topics, bool all) {
  const env::Clock& clock = env::Executor::Current()->clock();
  for (;;) {
    metadata::ImagePtr image = metadata.Current();
    if (!ShouldAwaitGrowth(*image, topics, all) ||
        clock.Now() - context.received_at > absl::Milliseconds(kMaxGrowthWaitMs) ||
        clock.WallTimeMs() - image->provenance.last_contained_log_time_ms > kMaxGrowthWaitMs)
      co_return image;
    context.AllowNext();
    co_await env::Sleep(kGrowthPollInterval);
  }
}

}  // namespace

env::Task<MetadataResponse> HandleMetadata(RequestContext& context, const MetadataRequest& request,
                                           MetadataComponents components) {
  MetadataResponse response;
  if (request.topics && !AdmitEntries(context, request.topics->size())) co_return response;
  if (UsesTopicIdsTooEarly(context.api_version, request)) co_return RefuseRequest(request);
  const BrokerConfig& config = components.startup_config.config;
  const metadata::MetadataCache& metadata = components.metadata_log.cache();
  DistinctTopics topics = co_await RemoveRepeatedTopics(request);
  metadata::ImagePtr image = metadata.Current();
  // A stalled broker would keep naming itself as the leader. Without the connection, the client asks another broker.
  if (components.progress != nullptr && components.progress->ShouldWithdraw(*image, config.node_id)) {
    context.SuppressResponse();
    context.CloseConnection();
    co_return response;
  }
  const bool creates_missing = CreatesMissingTopics(context, config, request);
  if (context.authorizer != nullptr)
    co_await RefuseUnauthorizedTopics(context, *image, creates_missing, topics, &response);
  const std::vector<std::string> to_create = co_await ToCreate(creates_missing, topics, *image);
  if (!to_create.empty()) {
    context.AllowNext();
    const OriginalClient client = OriginalClientOf(context);
    co_await CreateTopicsAutomatically(components.startup_config, components.controller, to_create, &client);
    image = metadata.Current();
  }
  co_await WaitForSuspectedLeaders(context, components.suspected_brokers, topics, *image);
  const bool all =
      !request.topics || (context.api_version < kFirstVersionWithNullForAll && request.topics->empty());
  image = metadata.Current();
  if (DOHLE_RULE(hide_prepared_growths) && ShouldAwaitGrowth(*image, topics, all))
    image = co_await WaitForGrowths(context, metadata, topics, all);
  AddReachableBrokers(context, config.node_id, components.departed_brokers, *image, &response);
  response.cluster_id = kafka::Text::Copy(components.cluster_id);
  response.controller_id = ControllerForClients(*image, context.connection.listener_name,
                                                components.metadata_log.leader()->id, config.node_id)
                               .value();
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = AuthorizedOperations(context, AclResource::Cluster());
  const bool operations = request.include_topic_authorized_operations;
  auto slice = env::TimeSlice::WithMaxWork(kMaxPartitionsAtOnce);
  ResponseCharge charge(context);
  size_t response_bytes = 0;
  if (all) {
    for (const auto& [id, topic] : image->topics.by_id) {
      const bool visible =
          IsAllowed(context, AclOperation::kDescribe, AclResource::Topic(topic.name), Audit::kIfAllowed);
      if (visible) {
        response.topics.push_back(DescribeMetadata(context, *image, topic, operations));
        response_bytes += DescriptionBytes(response.topics.back());
      }
      if (!slice.IsOver(1 + (visible ? topic.partitions.size() : 0))) continue;
      if (!charge.GrowTo(response_bytes)) co_return MetadataResponse();
      co_await slice.Pause();
    }
    co_return response;
  }
  for (const auto* topic : topics) {
    response.topics.push_back(DescribeOneTopic(context, *image, *topic, operations));
    if (!response.topics.back().partitions.empty())
      context.connection.usage.OnRead(response.topics.back().topic_id);
    response_bytes += DescriptionBytes(response.topics.back());
    if (!slice.IsOver(1 + response.topics.back().partitions.size())) continue;
    if (!charge.GrowTo(response_bytes)) co_return MetadataResponse();
    co_await slice.Pause();
  }
  co_return response;
}

void AddMetadataApi(ApiTable& table, MetadataComponents components) {
  table.Add(Route::kLocal, {0, 13}, CheckedByHandler(), &HandleMetadata, components);
}

}  // namespace dohle::server
