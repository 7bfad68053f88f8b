#include "broker/server/handlers/cluster_apis.h"

#include <algorithm>
#include <cctype>
#include <set>
#include <string_view>
#include <utility>

#include "broker/controller/replica_lists.h"
#include "broker/metadata/format.h"
#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/metadata/topic_name.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/limits.h"
#include "broker/server/node/ping_monitor.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"
#include "lib/kafka/messages/describe_topic_partitions_request.h"
#include "lib/kafka/messages/describe_topic_partitions_response.h"

namespace dohle::server {
namespace {

using kafka::ApiVersionsRequest;
using kafka::ApiVersionsResponse;
using kafka::DescribeClusterResponse;
using kafka::DescribeTopicPartitionsRequest;
using kafka::DescribeTopicPartitionsResponse;
using kafka::ErrorCode;
using metadata::MetadataImage;

constexpr int16_t kFirstVersionWithSoftwareName = 3;
// Earlier versions must omit a supported feature whose minimum level is 0, because old clients reject that
// level as malformed (KAFKA-17011).
constexpr int16_t kFirstVersionWithZeroMinimum = 4;
// A connection keeps at most this much of the name and of the version of the client's software.
constexpr size_t kMaxSoftwareNameBytes = 128;

// Returns whether `name` matches the pattern of KIP-511: [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?
bool IsSoftwareName(std::string_view name) {
  const auto alphanumeric = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  if (name.empty() || !alphanumeric(name.front()) || !alphanumeric(name.back())) return false;
  return std::all_of(name.begin(), name.end(),
                     [&](char c) { return alphanumeric(c) || c == '-' || c == '.'; });
}

void AddFeatures(const RequestContext& context, const BrokerConfig& config,
                 const metadata::MetadataCache& metadata, ApiVersionsResponse* response) {
  for (const auto& [name, range] : metadata::NodeFeatures(config.max_format_level)) {
    if (range.min == 0 && context.api_version < kFirstVersionWithZeroMinimum) continue;
    response->supported_features.push_back(
        {.name = kafka::Text::Copy(name), .min_version = range.min, .max_version = range.max});
  }
  const metadata::ImagePtr image = metadata.Current();
  response->finalized_features_epoch = image->provenance.last_contained_offset.value();
  const auto finalize = [&](std::string_view name, int16_t level) {
    response->finalized_features.push_back(
        {.name = kafka::Text::Copy(name), .max_version_level = level, .min_version_level = level});
  };
  for (const auto& [name, level] : image->features.finalized) finalize(name, level);
  if (image->features.kraft_version > 0) finalize(metadata::kKraftVersion, image->features.kraft_version);
}

// A SASL listener serves ApiVersions before the login.
bool AwaitsLogin(const RequestContext& context) {
  return kafka::UsesSasl(context.connection.security_protocol) &&
         context.connection.principal == kafka::Principal();
}

// Returns whether the sender of a ping could also send the heartbeats of a broker. Any other client could get a
// broker fenced by pinging in its name and then falling silent.
bool MaySendPings(RequestContext& context) {
  const ServedApi* heartbeat =
      context.dispatcher->Find(static_cast<int16_t>(kafka::ApiKey::kBrokerHeartbeat));
  return heartbeat != nullptr && !AwaitsLogin(context) &&
         (!heartbeat->may_act_as_node || heartbeat->may_act_as_node(context));
}

// Passes `request` to `pings` and returns true if it is a ping from a node of this cluster (see ping.h).
bool AcceptPing(RequestContext& context, const ApiVersionsRequest& request, const std::string& cluster_id,
                PingMonitor& pings) {
  if (request.client_software_name.view() != kPingSoftwareName || context.client_id != cluster_id)
    return false;
  // Nothing would end the watch, and the node would be blamed, if the connection has already closed or if the
  // request is so large that its handler sees only a copy of the connection (see background_dispatch.h).
  if (context.connection.closed || context.frame().size() >= kMinLargeRequestBytes) return false;
  const std::optional<Ping> ping = ParsePing(request.client_software_version.view());
  if (!ping.has_value() || !MaySendPings(context)) return false;
  // Neither the memory limits nor the quotas of clients may delay the next ping.
  if (context.connection.mark_as_node) std::exchange(context.connection.mark_as_node, nullptr)();
  context.quota.reset();
  pings.OnPing(*ping, context.connection.on_end);
  return true;
}

// Serves ApiVersions (key 18), which reports the API versions that this listener serves, and the supported
// and finalized features.
env::Task<ApiVersionsResponse> HandleApiVersions(RequestContext& context, const ApiVersionsRequest& request,
                                                 const metadata::MetadataCache& metadata,
                                                 const BrokerConfig& config, const std::string& cluster_id,
                                                 PingMonitor& pings) {
  ApiVersionsResponse response;
  if (config.pings_enabled && AcceptPing(context, request, cluster_id, pings)) co_return response;
  if (context.api_version >= kFirstVersionWithSoftwareName) {
    const std::string_view name = request.client_software_name.view();
    const std::string_view version = request.client_software_version.view();
    if (!IsSoftwareName(name) || !IsSoftwareName(version) ||
        request.cluster_id.has_value() != (request.node_id != kNoNode.value())) {
      response.error_code = Code(kafka::ErrorCode::kInvalidRequest);
      co_return response;
    }
    // The client's metadata is outdated, because this address now belongs to another broker (KIP-1242).
    if (request.cluster_id && context.dispatcher->role() == ListenerRole::kBroker && !AwaitsLogin(context) &&
        (request.cluster_id->view() != cluster_id || NodeId(request.node_id) != config.node_id)) {
      response.error_code = Code(kafka::ErrorCode::kRebootstrapRequired);
      co_return response;
    }
    context.connection.client_software_name = name.substr(0, kMaxSoftwareNameBytes);
    context.connection.client_software_version = version.substr(0, kMaxSoftwareNameBytes);
  }
  for (const ServedApi& api : context.dispatcher->apis()) {
    response.api_keys.push_back({.api_key = static_cast<int16_t>(api.key),
                                 .min_version = api.announced_versions.min,
                                 .max_version = api.announced_versions.max});
  }
  std::sort(response.api_keys.begin(), response.api_keys.end(),
            [](const auto& a, const auto& b) { return a.api_key < b.api_key; });
  if (context.api_version >= kFirstVersionWithSoftwareName) AddFeatures(context, config, metadata, &response);
  co_return response;
}

// The endpoint types that a request can ask for (KIP-919).
constexpr int8_t kBrokers = 1;
constexpr int8_t kControllers = 2;

std::string_view TypeName(int8_t type) { return type == kBrokers ? "BROKER" : "CONTROLLER"; }

void AddBrokers(const RequestContext& context, const metadata::MetadataImage& image, bool fenced_too,
                DescribeClusterResponse* response) {
  const std::string& listener = context.connection.listener_name;
  for (const auto& [id, registration] : image.cluster.brokers) {
    const metadata::ListenerEndpoint* endpoint = registration.Endpoint(listener);
    if (registration.fenced ? !fenced_too : endpoint == nullptr) continue;
    // Unlike Apache Kafka, we list a fenced broker even if it stopped before the listener was added. Otherwise, the
    // operator would take it for unregistered, and would neither start it again nor remove it.
    ListBroker(registration, endpoint == nullptr ? metadata::ListenerEndpoint() : *endpoint,
               &response->brokers);
    response->brokers.back().is_fenced = registration.fenced;
  }
}

void AddControllers(const RequestContext& context, const metadata::MetadataImage& image,
                    DescribeClusterResponse* response) {
  for (const auto& [id, registration] : image.cluster.controllers) {
    for (const metadata::ListenerEndpoint& endpoint : registration.endpoints) {
      if (endpoint.name != context.connection.listener_name) continue;
      response->brokers.push_back(
          {.broker_id = id.value(), .host = kafka::Text::Copy(endpoint.host), .port = endpoint.port});
    }
  }
}

// Every client may list the brokers. Controllers are for administrators only (KIP-919).
ErrorCode CheckDescribeCluster(const RequestContext& context, const kafka::DescribeClusterRequest&) {
  if (context.dispatcher->role() == ListenerRole::kBroker) return ErrorCode::kNone;
  return Authorize(context, AclOperation::kAlter, AclResource::Cluster());
}

// Serves DescribeCluster (key 60, KIP-700). It lists the brokers on a broker listener, and the controllers on
// a controller listener (KIP-919).
env::Task<DescribeClusterResponse> HandleDescribeCluster(RequestContext& context,
                                                         const kafka::DescribeClusterRequest& request,
                                                         const BrokerConfig& config,
                                                         const std::string& cluster_id,
                                                         const metadata::MetadataLog& metadata_log) {
  DescribeClusterResponse response;
  const int8_t own_type = context.dispatcher->role() == ListenerRole::kBroker ? kBrokers : kControllers;
  if (request.endpoint_type != own_type) {
    const bool known = request.endpoint_type == kBrokers || request.endpoint_type == kControllers;
    response.error_code =
        Code(known ? kafka::ErrorCode::kMismatchedEndpointType : kafka::ErrorCode::kUnsupportedEndpointType);
    response.error_message = kafka::Text(
        known ? fmt::format(
                    "The request was sent to an endpoint of type {}, but we wanted an endpoint of type {}",
                    TypeName(own_type), TypeName(request.endpoint_type))
              : fmt::format("Unsupported endpoint type {}", request.endpoint_type));
    co_return response;
  }
  const metadata::ImagePtr image = metadata_log.cache().Current();
  response.cluster_id = kafka::Text::Copy(cluster_id);
  response.endpoint_type = own_type;
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = AuthorizedOperations(context, AclResource::Cluster());
  const NodeId active = metadata_log.leader()->id;
  if (own_type == kBrokers) {
    response.controller_id =
        ControllerForClients(*image, context.connection.listener_name, active, config.node_id).value();
    AddBrokers(context, *image, request.include_fenced_brokers, &response);
  } else {
    response.controller_id = active.value();
    AddControllers(context, *image, &response);
  }
  co_return response;
}

DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponsePartition DescribePartition(
    const MetadataImage& image, PartitionIndex index, const metadata::PartitionRegistration& registration,
    std::string_view listener) {
  DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponsePartition partition;
  partition.partition_index = index.value();
  partition.leader_id = registration.leader.value();
  partition.leader_epoch = registration.leader_epoch.value();
  partition.replica_nodes = controller::ToIds(registration.replicas);
  partition.isr_nodes = controller::ToIds(registration.isr);
  partition.eligible_leader_replicas = controller::ToIds(registration.elr);
  partition.last_known_elr = controller::ToIds(registration.last_known_elr);
  partition.offline_replicas = OfflineReplicas(image, registration, listener);
  // Unlike Metadata, this API reports no error code if the leader is unavailable.
  const metadata::BrokerRegistration* leader = image.cluster.Broker(registration.leader);
  if (leader == nullptr || leader->Endpoint(listener) == nullptr) partition.leader_id = kNoNode.value();
  return partition;
}

// Returns the names of the topics to describe, from the cursor on (KIP-966). They borrow from the arguments.
// A topic that the client may not describe is left out, and if the request names it, it is refused in `response`.
env::Task<std::set<std::string_view>> TopicsToDescribe(const RequestContext& context,
                                                       const MetadataImage& image,
                                                       const DescribeTopicPartitionsRequest& request,
                                                       DescribeTopicPartitionsResponse* response) {
  const std::string_view from = request.cursor ? request.cursor->topic_name.view() : std::string_view();
  std::set<std::string_view> names;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  if (request.topics.empty()) {
    for (const auto& [id, topic] : image.topics.by_id) {
      if (slice.IsOver()) co_await slice.Pause();
      if (topic.name >= from &&
          IsAllowed(context, AclOperation::kDescribe, AclResource::Topic(topic.name), Audit::kIfAllowed)) {
        names.insert(topic.name);
      }
    }
  }
  for (const auto& topic : request.topics) {
    if (slice.IsOver()) co_await slice.Pause();
    if (topic.name.view() < from || !names.insert(topic.name.view()).second) continue;
    const ErrorCode refusal = Authorize(context, AclOperation::kDescribe, AclResource::Topic(topic.name));
    if (refusal == ErrorCode::kNone) continue;
    response->topics.push_back({.error_code = Code(refusal), .name = topic.name});
  }
  for (const auto& refused : response->topics) names.erase(refused.name->view());
  co_return names;
}

DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponseTopic RefuseTopic(
    const RequestContext& context, std::string_view name) {
  DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponseTopic refused;
  refused.name = kafka::Text::Copy(name);
  refused.is_internal = IsInternalTopic(name);
  refused.topic_authorized_operations = AuthorizedOperations(context, AclResource::Topic(name));
  refused.error_code =
      Code(metadata::TopicNameProblem(name) == std::nullopt ? ErrorCode::kUnknownTopicOrPartition
                                                            : ErrorCode::kInvalidTopicException);
  return refused;
}

// Builds the response that Apache Kafka sends when it rejects the whole request.
DescribeTopicPartitionsResponse RefuseAllTopics(const DescribeTopicPartitionsRequest& request) {
  DescribeTopicPartitionsResponse response;
  for (const auto& topic : request.topics) {
    response.topics.push_back(
        {.error_code = Code(ErrorCode::kInvalidRequest), .name = kafka::Text::Copy(topic.name.view())});
  }
  return response;
}

// Serves DescribeTopicPartitions (key 75), which returns partition metadata with pagination (KIP-966).
env::Task<DescribeTopicPartitionsResponse> HandleDescribeTopicPartitions(
    RequestContext& context, const DescribeTopicPartitionsRequest& request, const BrokerConfig& config,
    const metadata::MetadataCache& metadata) {
  DescribeTopicPartitionsResponse response;
  if (!AdmitEntries(context, request.topics.size())) co_return response;
  if (request.cursor && request.cursor->partition_index < 0) co_return RefuseAllTopics(request);
  const metadata::ImagePtr image = metadata.Current();
  int32_t room = std::clamp(request.response_partition_limit, 1, config.max_request_partition_size_limit);
  const std::set<std::string_view> names = co_await TopicsToDescribe(context, *image, request, &response);
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const std::string_view name : names) {
    if (slice.IsOver()) co_await slice.Pause();
    const metadata::TopicImage* topic = image->topics.Find(name);
    if (topic == nullptr) {
      response.topics.push_back(RefuseTopic(context, name));
      continue;
    }
    PartitionIndex first(0);
    if (request.cursor && request.cursor->topic_name.view() == name) {
      first = PartitionIndex(request.cursor->partition_index);
    }
    const PartitionIndex end(topic->partition_count());
    if (room == 0) {
      response.next_cursor = {kafka::Text::Copy(name), first.value()};
      break;
    }
    DescribeTopicPartitionsResponse::DescribeTopicPartitionsResponseTopic described;
    described.name = kafka::Text::Copy(name);
    described.topic_id = topic->id;
    described.is_internal = IsInternalTopic(name);
    described.topic_authorized_operations = AuthorizedOperations(context, AclResource::Topic(name));
    PartitionIndex index = first;
    for (; index < end && room > 0; ++index, --room) {
      const metadata::PartitionRegistration* registration = topic->Partition(index);
      if (registration != nullptr)
        described.partitions.push_back(
            DescribePartition(*image, index, *registration, context.connection.listener_name));
    }
    response.topics.push_back(std::move(described));
    if (index < end) {
      response.next_cursor = {kafka::Text::Copy(name), index.value()};
      break;
    }
  }
  co_return response;
}

}  // namespace

void AddClusterApis(ApiTable& table, const BrokerConfig& config, const std::string& cluster_id,
                    const metadata::MetadataLog& metadata_log, PingMonitor& pings) {
  table.Add(Route::kLocal, {0, 5}, Anyone(), &HandleApiVersions, metadata_log.cache(), config, cluster_id,
            pings);
  table.Add(Route::kLocal, {0, 2}, &CheckDescribeCluster, &HandleDescribeCluster, config, cluster_id,
            metadata_log);
  table.Add(Route::kLocal, {0, 0}, CheckedByHandler(), &HandleDescribeTopicPartitions, config,
            metadata_log.cache());
}

}  // namespace dohle::server
