#include "broker/server/handlers/metadata.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/api/services.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/request_context.h"
#include "broker/server/node/auto_topic_creation.h"
#include "broker/server/node/departed_brokers.h"
#include "broker/server/node/suspected_brokers.h"
#include "lib/base/string_map.h"
#include "lib/env/time_slice.h"
#include "lib/env/yield.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"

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
constexpr int16_t kFirstVersionWithTopicIds = 12;
// The handler yields after this many partitions. Describing 100,000 partitions at once would block the event
// loop for tens of milliseconds.
constexpr size_t kMaxPartitionsAtOnce = 1000;
// One request creates at most this many topics. The others are reported as unknown, and they are created when
// the client retries.
constexpr size_t kMaxAutoCreatedTopics = 1000;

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

std::vector<int32_t> Plain(const metadata::Replicas& nodes) {
  std::vector<int32_t> plain;
  plain.reserve(nodes.size());
  for (const NodeId node : nodes) plain.push_back(node.value());
  return plain;
}

// Removes the unavailable replicas from `partition`, as version 0 of the API requires.
void KeepReachable(const MetadataImage& image, std::string_view listener,
                   MetadataResponse::MetadataResponsePartition* partition) {
  const auto unreachable = [&](int32_t node) {
    const metadata::BrokerRegistration* broker = image.cluster.Broker(NodeId(node));
    return broker == nullptr || broker->fenced || EndpointFor(*broker, listener) == nullptr;
  };
  const size_t left_out =
      std::erase_if(partition->replica_nodes, unreachable) + std::erase_if(partition->isr_nodes, unreachable);
  if (left_out > 0 && partition->error_code == 0) {
    partition->error_code = Code(ErrorCode::kReplicaNotAvailable);
  }
}

MetadataResponse::MetadataResponsePartition Describe(const RequestContext& context,
                                                     const MetadataImage& image, PartitionIndex index,
                                                     const metadata::PartitionRegistration& registration) {
  const std::string& listener = context.connection.listener_name;
  MetadataResponse::MetadataResponsePartition partition;
  partition.partition_index = index.value();
  partition.leader_id = registration.leader.value();
  partition.leader_epoch = registration.leader_epoch.value();
  partition.replica_nodes = Plain(registration.replicas);
  partition.isr_nodes = Plain(registration.isr);
  partition.offline_replicas = OfflineReplicas(image, registration, listener);
  const metadata::BrokerRegistration* leader = image.cluster.Broker(registration.leader);
  if (leader == nullptr || EndpointFor(*leader, listener) == nullptr) {
    const bool says_so = leader != nullptr && context.api_version >= kFirstVersionWithListenerNotFound;
    partition.error_code = Code(says_so ? ErrorCode::kListenerNotFound : ErrorCode::kLeaderNotAvailable);
    partition.leader_id = kNoNode.value();
  }
  if (context.api_version == 0) KeepReachable(image, listener, &partition);
  return partition;
}

MetadataResponse::MetadataResponseTopic Describe(const RequestContext& context, const MetadataImage& image,
                                                 const metadata::TopicImage& topic, bool operations) {
  MetadataResponse::MetadataResponseTopic described;
  described.name = kafka::Text::Copy(topic.name);
  described.topic_id = topic.id;
  described.is_internal = IsInternalTopic(topic.name);
  if (operations) described.topic_authorized_operations = kAllTopicOperations;
  const int32_t count = topic.partition_count();
  described.partitions.reserve(static_cast<size_t>(count));
  for (PartitionIndex index(0); index < PartitionIndex(count); ++index) {
    const metadata::PartitionRegistration* registration = topic.Partition(index);
    if (registration == nullptr) continue;
    described.partitions.push_back(Describe(context, image, index, *registration));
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

MetadataResponse::MetadataResponseTopic Refuse(std::string_view name, ErrorCode error) {
  MetadataResponse::MetadataResponseTopic refused;
  refused.name = kafka::Text::Copy(name);
  refused.error_code = Code(error);
  refused.is_internal = IsInternalTopic(name);
  return refused;
}

void AddBrokers(const RequestContext& context, const MetadataImage& image, MetadataResponse* response) {
  for (const auto& [id, registration] : image.cluster.brokers) {
    const metadata::ListenerEndpoint* endpoint = EndpointFor(registration, context.connection.listener_name);
    const bool there = !registration.fenced || context.services.departed_brokers.DepartedRecently(id);
    if (!there || endpoint == nullptr) continue;
    MetadataResponse::MetadataResponseBroker broker;
    broker.node_id = id.value();
    broker.host = kafka::Text::Copy(endpoint->host);
    broker.port = endpoint->port;
    if (registration.rack) broker.rack = kafka::Text::Copy(*registration.rack);
    response->brokers.push_back(std::move(broker));
  }
}

bool LeadsAny(NodeId broker, const metadata::TopicImage* topic) {
  if (topic == nullptr) return false;
  for (PartitionIndex index(0); index < PartitionIndex(topic->partition_count()); ++index) {
    const metadata::PartitionRegistration* registration = topic->Partition(index);
    if (registration != nullptr && registration->leader == broker) return true;
  }
  return false;
}

// Returns whether `broker` leads a partition of `topics`. The list is empty if the request is for all topics,
// because such a client is not waiting for a particular leader.
bool IsLedBy(NodeId broker, const DistinctTopics& topics, const MetadataImage& image) {
  return std::any_of(topics.begin(), topics.end(), [&](const auto* topic) {
    return LeadsAny(broker, IsRequestedById(*topic) ? image.topics.Find(topic->topic_id)
                                                    : image.topics.Find(topic->name->view()));
  });
}

// Returns the requested names that do not exist and may be created.
env::Task<std::vector<std::string>> ToCreate(const RequestContext& context, const MetadataRequest& request,
                                             const DistinctTopics& topics, const MetadataImage& image) {
  std::vector<std::string> missing;
  const bool allowed =
      context.api_version < kFirstVersionWithAutoCreationFlag || request.allow_auto_topic_creation;
  if (!allowed || !context.services.config.auto_create_topics_enable) co_return missing;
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

bool AsksForMoreThanItsVersionHas(int16_t version, const MetadataRequest& request) {
  if (version >= kFirstVersionWithTopicIds || !request.topics) return false;
  return std::any_of(request.topics->begin(), request.topics->end(),
                     [](const auto& topic) { return !topic.name || topic.topic_id != TopicId(); });
}

// Builds the response that Apache Kafka sends when it rejects the whole request.
MetadataResponse RefuseAll(const MetadataRequest& request) {
  MetadataResponse response;
  response.cluster_id.reset();
  for (const auto& requested : *request.topics) {
    auto refused = Refuse(requested.name ? requested.name->view() : "", ErrorCode::kInvalidRequest);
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
    if (topic != nullptr) return Describe(context, image, *topic, operations);
    auto refused = Refuse("", ErrorCode::kUnknownTopicId);
    refused.name.reset();
    refused.topic_id = requested.topic_id;
    return refused;
  }
  const std::string_view name = requested.name->view();
  if (const metadata::TopicImage* topic = image.topics.Find(name))
    return Describe(context, image, *topic, operations);
  if (metadata::TopicNameProblem(name)) return Refuse(name, ErrorCode::kInvalidTopicException);
  // This error is also used if automatic creation has just failed, because most clients do not retry after
  // other errors.
  return Refuse(name, ErrorCode::kUnknownTopicOrPartition);
}

// Waits while a suspected broker leads a requested topic, so that the response can name the new leader. See
// SuspectedBrokers.
env::Task<void> AwaitVerdicts(RequestContext& context, const DistinctTopics& topics,
                              const MetadataImage& image) {
  SuspectedBrokers& suspected = context.services.suspected_brokers;
  for (const auto& [id, registration] : image.cluster.brokers) {
    if (!suspected.Suspects(id) || !IsLedBy(id, topics, image)) continue;
    context.AllowNext();
    co_await suspected.WaitWhileSuspected(id);
  }
}

}  // namespace

env::Task<MetadataResponse> MetadataHandler::Handle(RequestContext& context, const MetadataRequest& request) {
  MetadataResponse response;
  if (request.topics && !AdmitEntries(context, request.topics->size())) co_return response;
  if (AsksForMoreThanItsVersionHas(context.api_version, request)) co_return RefuseAll(request);
  const DistinctTopics topics = co_await RemoveRepeatedTopics(request);
  metadata::ImagePtr image = context.services.metadata.Current();
  const std::vector<std::string> to_create = co_await ToCreate(context, request, topics, *image);
  if (!to_create.empty()) {
    context.AllowNext();
    (void)co_await CreateTopicsAutomatically(context.services, to_create);
    image = context.services.metadata.Current();
  }
  co_await AwaitVerdicts(context, topics, *image);
  image = context.services.metadata.Current();
  AddBrokers(context, *image, &response);
  response.cluster_id = kafka::Text::Copy(context.services.cluster_id);
  response.controller_id =
      ControllerForClients(context.services, *image, context.connection.listener_name).value();
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = kAllClusterOperations;
  const bool operations = request.include_topic_authorized_operations;
  const bool all =
      !request.topics || (context.api_version < kFirstVersionWithNullForAll && request.topics->empty());
  env::Pace pace(kMaxPartitionsAtOnce);
  ResponseCharge charge(context);
  size_t response_bytes = 0;
  if (all) {
    for (const auto& [id, topic] : image->topics.by_id) {
      response.topics.push_back(Describe(context, *image, topic, operations));
      response_bytes += DescriptionBytes(response.topics.back());
      if (!pace.IsPauseDue(1 + response.topics.back().partitions.size())) continue;
      if (!charge.GrowTo(response_bytes)) co_return MetadataResponse();
      co_await env::Yield();
    }
    co_return response;
  }
  for (const auto* topic : topics) {
    response.topics.push_back(DescribeOneTopic(context, *image, *topic, operations));
    response_bytes += DescriptionBytes(response.topics.back());
    if (!pace.IsPauseDue(1 + response.topics.back().partitions.size())) continue;
    if (!charge.GrowTo(response_bytes)) co_return MetadataResponse();
    co_await env::Yield();
  }
  co_return response;
}

}  // namespace dohle::server
