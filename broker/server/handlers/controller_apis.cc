#include "broker/server/handlers/controller_apis.h"

#include <optional>
#include <string>
#include <utility>

#include "broker/controller/decision_runner.h"
#include "broker/controller/elections.h"
#include "broker/controller/reassignments.h"
#include "broker/controller/request_limits.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/node/envelope.h"
#include "lib/base/check.h"
#include "lib/env/address_bytes.h"
#include "lib/kafka/messages/allocate_producer_ids_request.h"
#include "lib/kafka/messages/allocate_producer_ids_response.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_request.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_response.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/broker_registration_response.h"
#include "lib/kafka/messages/controller_registration_request.h"
#include "lib/kafka/messages/controller_registration_response.h"
#include "lib/kafka/messages/describe_quorum_request.h"
#include "lib/kafka/messages/describe_quorum_response.h"
#include "lib/kafka/messages/envelope_request.h"
#include "lib/kafka/messages/envelope_response.h"
#include "lib/kafka/messages/unregister_broker_request.h"
#include "lib/kafka/messages/unregister_broker_response.h"
#include "lib/kafka/messages/unregister_controller_request.h"
#include "lib/kafka/messages/unregister_controller_response.h"
#include "lib/kafka/messages/update_features_request.h"
#include "lib/kafka/messages/update_features_response.h"

namespace dohle::server {
namespace {

using controller::Controller;
using kafka::EnvelopeResponse;
using kafka::ErrorCode;

// Returns the controller's response. If the call has failed, it returns a response with a top-level error.
template <typename Response>
Response ResponseOrError(StatusOr<Response> result) {
  if (result.ok()) return *std::move(result);
  Response failed;
  failed.error_code = Code(ControllerError(result.status()));
  if constexpr (requires { failed.error_message; }) failed.error_message = ControllerMessage(result.status());
  return failed;
}

// Only some methods of the controller take the version of the request, so `Version` is int16_t or nothing.
template <typename Request, typename Response, typename... Version>
using ControllerMethod = env::Task<StatusOr<Response>> (Controller::*)(const Request&, Version...);

template <typename Request, typename Response, typename... Version>
env::Task<StatusOr<Response>> Invoke(Controller& controller,
                                     ControllerMethod<Request, Response, Version...> method,
                                     const Request& request, [[maybe_unused]] int16_t version) {
  return (controller.*method)(request, static_cast<Version>(version)...);
}

template <typename Request, typename Response>
env::Task<StatusOr<Response>> Invoke(Controller& controller,
                                     controller::RequestDecision<Request, Response> decide,
                                     const Request& request, int16_t) {
  return controller.runner().ServeClient(decide, request);
}

template <typename Request, typename Response, typename Method>
env::Task<Response> CallController(RequestContext& context, const Request& request, Controller& controller,
                                   Method method) {
  context.AllowNext();
  co_return ResponseOrError(co_await Invoke(controller, method, request, context.api_version));
}

// Adds an API whose handler only calls `method`.
template <typename Request, typename Response, typename... Version>
void AddControllerCall(ApiTable& table, Route route, kafka::VersionRange versions,
                       PermissionFor<Request, Response> permission,
                       ControllerMethod<Request, Response, Version...> method, Controller& controller) {
  table.Add(route, versions, permission, &CallController<Request, Response, decltype(method)>, controller,
            method);
}

// Adds an API for clients whose handler only runs `decide`.
template <typename Request, typename Response>
void AddControllerCall(ApiTable& table, Route route, kafka::VersionRange versions,
                       PermissionFor<Request, Response> permission,
                       controller::RequestDecision<Request, Response> decide, Controller& controller) {
  table.Add(route, versions, permission, &CallController<Request, Response, decltype(decide)>, controller,
            decide);
}

// Serves BrokerRegistration (key 62), with which a broker registers with the active controller (KIP-631).
env::Task<kafka::BrokerRegistrationResponse> HandleBrokerRegistration(
    RequestContext& context, const kafka::BrokerRegistrationRequest& request, Controller& controller,
    FailureDetector& failures) {
  context.AllowNext();
  auto outcome = co_await controller.RegisterBroker(request);
  // A restarted broker need not wait for its old session to expire if the old process has disconnected.
  if (outcome.ok() && outcome->error_code == Code(kafka::ErrorCode::kDuplicateBrokerRegistration)) {
    const bool fenced = co_await failures.FenceIfDisconnected(NodeId(request.broker_id));
    if (fenced) outcome = co_await controller.RegisterBroker(request);
  }
  co_return ResponseOrError(std::move(outcome));
}

// Serves BrokerHeartbeat (key 63), with which a broker renews its session or requests a controlled shutdown
// (KIP-631).
env::Task<kafka::BrokerHeartbeatResponse> HandleBrokerHeartbeat(RequestContext& context,
                                                                const kafka::BrokerHeartbeatRequest& request,
                                                                Controller& controller,
                                                                FailureDetector& failures,
                                                                const metadata::MetadataCache& metadata) {
  context.AllowNext();
  // Closing a connection that carried a broker's heartbeats allows another process to take over its id. A
  // heartbeat that does not match the broker's registration must not have that effect.
  const metadata::ImagePtr image = metadata.Current();
  const metadata::BrokerRegistration* broker = image->cluster.Broker(NodeId(request.broker_id));
  if (broker != nullptr && broker->epoch == BrokerEpoch(request.broker_epoch)) {
    failures.WatchConnection(broker->id, context.connection.on_end);
  }
  co_return ResponseOrError(co_await controller.BrokerHeartbeat(request));
}

// Serves AlterPartition (key 56), with which a leader changes its ISR (KIP-497). It also carries the private requests
// of nodes.
env::Task<kafka::AlterPartitionResponse> HandleAlterPartition(RequestContext& context,
                                                              const kafka::AlterPartitionRequest& request,
                                                              Controller& controller,
                                                              const PrivateServices& services) {
  if (!request.private_request) {
    context.AllowNext();
    co_return ResponseOrError(co_await controller.AlterPartition(request, context.api_version));
  }
  StatusOr<PrivateCall> call =
      AdmitPrivateCall(context, kafka::PrivateRoute::kFromNode, request.private_request->view());
  context.AllowNext();
  StatusOr<std::string> result = co_await services.Serve(std::move(call));
  kafka::AlterPartitionResponse response;
  // Only the active controller may state that it does not serve a request.
  if (!result.ok() && !controller.is_active()) {
    response.error_code = Code(kafka::ErrorCode::kNotController);
    co_return response;
  }
  kafka::SetPrivateResult(std::move(result), &response);
  co_return response;
}

// Serves ListPartitionReassignments (key 46, KIP-455). It also carries the private requests of clients.
env::Task<kafka::ListPartitionReassignmentsResponse> HandleListReassignments(
    RequestContext& context, const kafka::ListPartitionReassignmentsRequest& request, Controller& controller,
    const PrivateServices& services) {
  StatusOr<PrivateCall> call;
  if (request.private_request)
    call = AdmitPrivateCall(context, kafka::PrivateRoute::kFromClient, request.private_request->view());
  context.AllowNext();
  auto response = ResponseOrError(
      co_await controller.runner().ServeClient(&controller::ListPartitionReassignments, request));
  if (request.private_request && response.error_code == 0) {
    StatusOr<std::string> result = co_await services.Serve(std::move(call));
    kafka::SetPrivateResult(std::move(result), &response);
  }
  co_return response;
}

// Serves DescribeQuorum (key 55), which returns the leader, the voters and the observers of the metadata
// quorum (KIP-595).
env::Task<kafka::DescribeQuorumResponse> HandleDescribeQuorum(RequestContext&,
                                                              const kafka::DescribeQuorumRequest& request,
                                                              const Controller& controller) {
  co_return controller.DescribeQuorum(request);
}

// A refused request with very many partitions gets only the top-level error, so that it costs little memory.
template <typename Request>
bool IsWorthListing(const Request& request) {
  constexpr size_t kMaxListedElements = 1000;
  return controller::CountElements(request) <= kMaxListedElements;
}

// The following three responses repeat the partitions of the request, as Apache Kafka's do.

kafka::ElectLeadersResponse RefuseElections(RequestContext&, const kafka::ElectLeadersRequest& request,
                                            ErrorCode refusal) {
  const controller::ApiError error(refusal, std::string(RefusalMessage(refusal)));
  if (!IsWorthListing(request)) return controller::Reject<kafka::ElectLeadersResponse>(error).response;
  return controller::RejectElections(request, error).response;
}

kafka::AlterPartitionReassignmentsResponse RefuseReassignments(
    RequestContext&, const kafka::AlterPartitionReassignmentsRequest& request, ErrorCode refusal) {
  kafka::AlterPartitionReassignmentsResponse response;
  SetRefusal(refusal, &response);
  if (!IsWorthListing(request)) return response;
  for (const auto& topic : request.topics) {
    auto& refused = response.responses.emplace_back();
    refused.name = topic.name;
    for (const auto& partition : topic.partitions) {
      refused.partitions.emplace_back().partition_index = partition.partition_index;
      SetRefusal(refusal, &refused.partitions.back());
    }
  }
  return response;
}

kafka::ListPartitionReassignmentsResponse RefuseReassignmentList(
    RequestContext&, const kafka::ListPartitionReassignmentsRequest& request, ErrorCode refusal) {
  kafka::ListPartitionReassignmentsResponse response;
  SetRefusal(refusal, &response);
  if (!request.topics || !IsWorthListing(request)) return response;
  for (const auto& topic : *request.topics) {
    auto& refused = response.topics.emplace_back();
    refused.name = topic.name;
    for (const int32_t index : topic.partition_indexes)
      refused.partitions.emplace_back().partition_index = index;
  }
  return response;
}

constexpr size_t kSizeBytes = 4;  // The length of the size prefix of a response.

EnvelopeResponse RefuseEnvelope(ErrorCode error) {
  EnvelopeResponse refused;
  refused.error_code = Code(error);
  refused.response_data.reset();
  return refused;
}

EnvelopeResponse RefuseSender(RequestContext&, const kafka::EnvelopeRequest&, ErrorCode refusal) {
  return RefuseEnvelope(refusal);
}

// Validates the envelope, and stores the principal and the address of the original client in `client`. Returns
// kNone if the envelope is valid.
ErrorCode CheckEnvelope(const RequestContext& context, const kafka::EnvelopeRequest& request,
                        ConnectionInfo* client) {
  std::optional<kafka::Principal> principal = PrincipalOfEnvelope(request);
  if (!principal) return ErrorCode::kPrincipalDeserializationFailure;
  client->principal = *std::move(principal);
  client->client_host = env::HostOfAddressBytes(request.client_host_address.view());
  if (client->client_host.empty()) return ErrorCode::kInvalidRequest;
  kafka::Reader reader(request.request_data.view());
  const int16_t key = reader.Int16();
  const int16_t version = reader.Int16();
  const ServedApi* api = reader.ok() ? context.dispatcher->Find(key) : nullptr;
  if (kafka::FindApi(key) == nullptr) return ErrorCode::kUnsupportedVersion;
  if (api == nullptr || !api->forwardable) return ErrorCode::kInvalidRequest;
  return api->versions.contains(version) ? ErrorCode::kNone : ErrorCode::kUnsupportedVersion;
}

// Serves Envelope (key 58), which carries a client request that a broker forwards to the active controller
// (KIP-590).
env::Task<EnvelopeResponse> HandleEnvelope(RequestContext& context, const kafka::EnvelopeRequest& request,
                                           const Controller& controller) {
  context.AllowNext();
  ConnectionInfo client;
  const ErrorCode problem = CheckEnvelope(context, request, &client);
  if (problem != ErrorCode::kNone) co_return RefuseEnvelope(problem);
  // NOT_CONTROLLER makes the broker look for the active controller and retry.
  if (!controller.is_active()) co_return RefuseEnvelope(ErrorCode::kNotController);
  client.client_address = "/" + client.client_host;
  client.listener_name = context.connection.listener_name;
  client.security_protocol = context.connection.security_protocol;
  client.charge_memory = context.connection.charge_memory;
  const std::span<char> frame = context.Writable(request.request_data.view());
  RequestContext inner(client, frame, context.received_at);
  inner.tally_errors = true;
  inner.enveloped = true;
  std::optional<kafka::EncodedMessage> result =
      co_await context.dispatcher->Dispatch(inner, request.request_data.view());
  if (!result) co_return RefuseEnvelope(ErrorCode::kUnsupportedVersion);
  if (inner.errors.Contains(ErrorCode::kNotController)) co_return RefuseEnvelope(ErrorCode::kNotController);
  // Forwardable APIs never return records, so the whole response is in `bytes`.
  DOHLE_CHECK(result->splices.empty());
  EnvelopeResponse response;
  response.response_data = kafka::Text(result->bytes.substr(kSizeBytes));
  co_return response;
}

}  // namespace

void AddControllerApis(ApiTable& table, controller::Controller& controller, FailureDetector& failures,
                       const metadata::MetadataCache& metadata, const PrivateServices& services) {
  // Brokers and standby controllers send these requests.
  const OnCluster node(AclOperation::kClusterAction);
  table.Add(Route::kLocal, {0, 0}, {node, &RefuseSender}, &HandleEnvelope, controller);
  table.Add(Route::kLocal, {0, 4}, node, &HandleBrokerRegistration, controller, failures);
  table.Add(Route::kLocal, {0, 2}, node, &HandleBrokerHeartbeat, controller, failures, metadata);
  AddControllerCall(table, Route::kLocal, {0, 0}, node, &Controller::RegisterController, controller);
  table.Add(Route::kLocal, {2, 3}, node, &HandleAlterPartition, controller, services);
  AddControllerCall(table, Route::kLocal, {0, 0}, node, &Controller::AllocateProducerIds, controller);
  AddControllerCall(table, Route::kLocal, {0, 0}, node, &Controller::AssignReplicasToDirs, controller);

  // Administrators send these requests to any node.
  const OnCluster describe(AclOperation::kDescribe);
  const OnCluster alter(AclOperation::kAlter);
  table.Add(Route::kActiveController, {0, 2}, describe, &HandleDescribeQuorum, controller);
  AddControllerCall(table, Route::kActiveController, {0, 2}, {alter, &RefuseElections},
                    &controller::ElectLeaders, controller);
  AddControllerCall(table, Route::kActiveController, {0, 1}, {alter, &RefuseReassignments},
                    &controller::AlterPartitionReassignments, controller);
  table.Add(Route::kActiveController, {0, 0}, {describe, &RefuseReassignmentList}, &HandleListReassignments,
            controller, services);
  AddControllerCall(table, Route::kActiveController, {0, 0}, alter, &Controller::UnregisterBroker,
                    controller);
  AddControllerCall(table, Route::kActiveController, {0, 0}, alter, &Controller::UnregisterController,
                    controller);
  AddControllerCall(table, Route::kActiveController, {0, 2}, alter, &Controller::UpdateFeatures, controller);
}

}  // namespace dohle::server
