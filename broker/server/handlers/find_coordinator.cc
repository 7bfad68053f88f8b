#include "broker/server/handlers/find_coordinator.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/group_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/request_context.h"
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

void Refuse(ErrorCode error, std::string message, Coordinator* result) {
  result->error_code = Code(error);
  result->error_message = kafka::Text(std::move(message));
  result->node_id = kNoNode.value();
  result->port = -1;
}

// Returns the leader of the partition of __consumer_offsets that stores `group`.
Coordinator Locate(const RequestContext& context, const metadata::MetadataImage& image,
                   std::string_view group) {
  Coordinator result;
  result.key = group;
  const PartitionIndex partition = context.services.groups.PartitionFor(group);
  const auto* registration = image.topics.Partition(kConsumerOffsetsTopic, partition);
  const metadata::BrokerRegistration* leader =
      registration == nullptr ? nullptr : image.cluster.Broker(registration->leader);
  const metadata::ListenerEndpoint* endpoint =
      leader == nullptr ? nullptr : EndpointFor(*leader, context.connection.listener_name);
  if (endpoint == nullptr) {
    Refuse(ErrorCode::kCoordinatorNotAvailable, "The coordinator is not available.", &result);
    return result;
  }
  result.node_id = leader->id.value();
  result.host = kafka::Text::Copy(endpoint->host);
  result.port = endpoint->port;
  return result;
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

}  // namespace

env::Task<FindCoordinatorResponse> FindCoordinatorHandler::Handle(RequestContext& context,
                                                                  const FindCoordinatorRequest& request) {
  if (!AdmitEntries(context, request.coordinator_keys.size())) co_return FindCoordinatorResponse();
  const bool many = context.api_version >= kFirstVersionWithMany;
  std::vector<std::string_view> keys;
  if (many) {
    for (const kafka::Text& key : request.coordinator_keys) keys.push_back(key.view());
  } else {
    keys.push_back(request.key.view());
  }
  std::vector<Coordinator> answers;
  answers.reserve(keys.size());
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  if (request.key_type == kGroupKey) {
    metadata::ImagePtr image = context.services.metadata.Current();
    if (image->topics.Find(kConsumerOffsetsTopic) == nullptr) {
      context.AllowNext();
      std::vector<std::string> missing(1, std::string(kConsumerOffsetsTopic));
      co_await CreateTopicsAutomatically(context.services, std::move(missing));
      image = context.services.metadata.Current();
    }
    for (const std::string_view key : keys) {
      if (slice.IsOver()) co_await slice.Pause();
      answers.push_back(Locate(context, *image, key));
    }
  } else {
    // Dohle has no transaction or share coordinator. The error is not retriable, so that clients do not retry
    // forever.
    for (const std::string_view key : keys) {
      if (slice.IsOver()) co_await slice.Pause();
      Coordinator result;
      result.key = key;
      const bool known = request.key_type == kTransactionKey || request.key_type == kShareKey;
      Refuse(ErrorCode::kInvalidRequest,
             known ? fmt::format("This broker has no coordinator of type {}, because it does not support "
                                 "transactions or share groups.",
                                 request.key_type)
                   : std::string(kInvalidRequestMessage),
             &result);
      answers.push_back(std::move(result));
    }
  }
  if (!many) co_return AsOne(std::move(answers.front()));
  FindCoordinatorResponse response;
  response.coordinators = std::move(answers);
  co_return response;
}

}  // namespace dohle::server
