#include "broker/server/handlers/find_coordinator.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replica/partition/partition.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/node/auto_topic_creation.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/find_coordinator_request.h"
#include "lib/kafka/messages/find_coordinator_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::FindCoordinatorRequest;
using kafka::FindCoordinatorResponse;

using Coordinator = FindCoordinatorResponse::Coordinator;

constexpr int8_t kGroupKey = 0;
constexpr int8_t kTransactionKey = 1;
constexpr int8_t kShareKey = 2;
constexpr int16_t kFirstVersionWithMany = 4;
constexpr int16_t kFirstVersionWithShareKeys = 6;

void RefuseLookup(ErrorCode error, std::string message, Coordinator* result) {
  result->error_code = Code(error);
  result->error_message = kafka::Text(std::move(message));
  result->node_id = kNoNode.value();
  result->port = -1;
}

// Returns the leader of the partition of an internal topic that stores `key`.
Coordinator Locate(const RequestContext& context, const metadata::MetadataImage& image,
                   std::string_view topic, PartitionIndex partition, std::string_view key) {
  Coordinator result;
  result.key = key;
  const auto* registration = image.topics.Partition(topic, partition);
  const metadata::BrokerRegistration* leader =
      registration == nullptr ? nullptr : image.cluster.Broker(registration->leader);
  const metadata::ListenerEndpoint* endpoint =
      leader == nullptr ? nullptr : leader->Endpoint(context.connection.listener_name);
  if (endpoint == nullptr) {
    RefuseLookup(ErrorCode::kCoordinatorNotAvailable, "The coordinator is not available.", &result);
    return result;
  }
  result.node_id = leader->id.value();
  result.host = kafka::Text::Copy(endpoint->host);
  result.port = endpoint->port;
  return result;
}

// Returns whether the other nodes have probably replaced this broker as the leader of `partition` without its
// knowledge. Silence from the controller alone proves nothing, because brokers keep working while all
// controllers are down. In that case the followers still fetch, so the partition commits its records.
env::Task<bool> IsIsolatedLeader(std::shared_ptr<replica::Partition> partition, const BrokerConfig& config,
                                 const ControllerChannel& controller) {
  const absl::Duration session_timeout = absl::Milliseconds(config.broker_session_timeout_ms);
  if (partition == nullptr || controller.TimeSinceLastResponse() <= session_timeout) co_return false;
  const replica::PartitionSummary summary = co_await partition->Summarize();
  co_return summary.leader&& summary.high_watermark < summary.log_end_offset;
}

ErrorCode AuthorizeLookup(const RequestContext& context, int8_t key_type, std::string_view key) {
  switch (key_type) {
    case kGroupKey:
      return Authorize(context, AclOperation::kDescribe, AclResource::Group(key));
    case kTransactionKey:
      return Authorize(context, AclOperation::kDescribe, AclResource::TransactionalId(key));
    case kShareKey:
      return Authorize(context, AclOperation::kClusterAction, AclResource::Cluster());
    default:
      return ErrorCode::kNone;
  }
}

// Returns the error entry for `key`, or nullopt if it is valid and the client may look it up.
std::optional<Coordinator> RefusalOfLookup(const RequestContext& context, int8_t key_type,
                                           std::string_view key) {
  const ErrorCode refusal = AuthorizeLookup(context, key_type, key);
  const bool is_valid = key_type == kGroupKey || key_type == kTransactionKey ||
                        (key_type == kShareKey && context.api_version >= kFirstVersionWithShareKeys &&
                         coordinator::ParseShareCoordinatorKey(key));
  if (refusal == ErrorCode::kNone && is_valid) return std::nullopt;
  Coordinator result;
  result.key = key;
  if (refusal != ErrorCode::kNone) {
    const bool many = context.api_version >= kFirstVersionWithMany;
    RefuseLookup(
        refusal,
        many && refusal != ErrorCode::kClusterAuthorizationFailed ? "" : std::string(RefusalMessage(refusal)),
        &result);
  } else if (key_type == kShareKey) {
    RefuseLookup(ErrorCode::kInvalidRequest, "", &result);
  } else {
    RefuseLookup(ErrorCode::kInvalidRequest, std::string(kInvalidRequestMessage), &result);
  }
  return result;
}

// `key` must have passed RefusalOfLookup().
PartitionIndex PartitionOfKey(const FindCoordinatorComponents& parts, int8_t key_type, std::string_view key) {
  if (key_type == kShareKey) return parts.shares.PartitionFor(*coordinator::ParseShareCoordinatorKey(key));
  return key_type == kGroupKey ? parts.groups.PartitionFor(key) : parts.transactions.PartitionFor(key);
}

FindCoordinatorResponse AsOne(Coordinator only) {
  FindCoordinatorResponse response;
  response.error_code = only.error_code;
  response.error_message = std::move(only.error_message);
  // Apache Kafka sends the name of code 0.
  if (only.error_code == 0) response.error_message = kafka::Text("NONE");
  response.node_id = only.node_id;
  response.host = std::move(only.host);
  response.port = only.port;
  return response;
}

// Serves FindCoordinator (key 10), which returns the broker that coordinates a key.
env::Task<FindCoordinatorResponse> HandleFindCoordinator(RequestContext& context,
                                                         const FindCoordinatorRequest& request,
                                                         FindCoordinatorComponents parts) {
  if (!AdmitEntries(context, request.coordinator_keys.size())) co_return FindCoordinatorResponse();
  const bool many = context.api_version >= kFirstVersionWithMany;
  std::vector<std::string_view> keys;
  if (many) {
    for (const kafka::Text& key : request.coordinator_keys) keys.push_back(key.view());
  } else {
    keys.push_back(request.key.view());
  }
  std::vector<Coordinator> results;
  results.reserve(keys.size());
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  const std::string_view topic = request.key_type == kGroupKey   ? kConsumerOffsetsTopic
                                 : request.key_type == kShareKey ? kShareGroupStateTopic
                                                                 : kTransactionStateTopic;
  metadata::ImagePtr image;
  for (const std::string_view key : keys) {
    if (slice.IsOver()) co_await slice.Pause();
    if (std::optional<Coordinator> refused = RefusalOfLookup(context, request.key_type, key)) {
      results.push_back(*std::move(refused));
      continue;
    }
    // Only the first permitted key tries to create the topic.
    if (image == nullptr && parts.metadata.Current()->topics.Find(topic) == nullptr) {
      context.AllowNext();
      std::vector<std::string> missing(1, std::string(topic));
      co_await CreateTopicsAutomatically(parts.startup_config, parts.controller, std::move(missing));
    }
    if (image == nullptr) image = parts.metadata.Current();
    const PartitionIndex partition = PartitionOfKey(parts, request.key_type, key);
    results.push_back(Locate(context, *image, topic, partition, key));
    const bool isolated = co_await IsIsolatedLeader(parts.partitions.Find(topic, partition),
                                                    parts.startup_config.config, parts.controller);
    if (!isolated) continue;
    // An error alone would not help, because librdkafka repeats the request on the connection that it used
    // last. After a disconnect it asks another broker, which knows the new coordinator.
    RefuseLookup(ErrorCode::kCoordinatorNotAvailable, "This broker has lost contact with the cluster.",
                 &results.back());
    context.CloseConnection();
  }
  if (!many) co_return AsOne(std::move(results.front()));
  FindCoordinatorResponse response;
  response.coordinators = std::move(results);
  co_return response;
}

}  // namespace

void AddFindCoordinatorApi(ApiTable& table, FindCoordinatorComponents components) {
  table.Add(Route::kLocal, {0, 6}, CheckedByHandler(), &HandleFindCoordinator, components);
}

}  // namespace dohle::server
