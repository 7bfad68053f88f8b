#include "broker/server/node/controller_channel.h"

#include <algorithm>
#include <utility>

#include "broker/controller/controller.h"
#include "broker/controller/create_topics.h"
#include "broker/controller/decision_runner.h"
#include "broker/server/metrics/error_tally.h"
#include "lib/base/check.h"
#include "lib/env/run_on.h"
#include "lib/env/with_timeout.h"
#include "lib/kafka/error_code.h"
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
#include "lib/kafka/messages/envelope_request.h"
#include "lib/kafka/messages/envelope_response.h"

namespace dohle::server {
namespace {

using kafka::client::AnyRequest;
using kafka::client::DecodedResponse;
using kafka::client::RawResponse;

// A shutdown waits for up to three attempts in a row, and must leave time to close the logs within a Pod's grace period.
constexpr absl::Duration kMaxStretchedAttempt = absl::Seconds(10);
constexpr Backoff kControllerBackoff{absl::Milliseconds(20), absl::Seconds(1)};

kafka::client::NodeClient MakeControllerClient(const ControllerChannelOptions& options, env::Env& env) {
  const kafka::client::ConnectionOptions connection{options.client_id, options.connect_timeout,
                                                    options.request_timeout};
  return {env.transport, *env.executors.front(), {.connection = connection}};
}

// These overloads call the local controller. They are used while this node is the active controller.
auto CallLocally(controller::Controller& c, const kafka::AllocateProducerIdsRequest& r) {
  return c.AllocateProducerIds(r);
}
auto CallLocally(controller::Controller& c, const kafka::AlterPartitionRequest& r) {
  return c.AlterPartition(r, kafka::AlterPartitionRequest::kVersions.max);
}
auto CallLocally(controller::Controller& c, const kafka::AssignReplicasToDirsRequest& r) {
  return c.AssignReplicasToDirs(r);
}
auto CallLocally(controller::Controller& c, const kafka::BrokerHeartbeatRequest& r) {
  return c.BrokerHeartbeat(r);
}
auto CallLocally(controller::Controller& c, const kafka::BrokerRegistrationRequest& r) {
  return c.RegisterBroker(r);
}
auto CallLocally(controller::Controller& c, const kafka::ControllerRegistrationRequest& r) {
  return c.RegisterController(r);
}
auto CallLocally(controller::Controller& c, const kafka::CreateTopicsRequest& r) {
  return c.runner().ServeClient(controller::CreateTopics, r);
}
env::Task<StatusOr<kafka::EnvelopeResponse>> CallLocally(controller::Controller&,
                                                         const kafka::EnvelopeRequest&) {
  co_return MakeStatus(StatusCode::kAborted, "this node is the active controller");
}

// Wraps a response of the local controller, which does not borrow from received bytes.
template <typename Response>
StatusOr<DecodedResponse<Response>> ToResponse(StatusOr<Response> response) {
  if (!response.ok()) return response.status();
  return DecodedResponse<Response>{nullptr, *std::move(response)};
}

template <typename Response>
bool HasNotControllerError(const Response& response) {
  ErrorTally tally;
  TallyErrors(response, tally);
  return tally.Contains(kafka::ErrorCode::kNotController);
}

bool IsOnBehalfOfClient(kafka::ApiKey key) {
  return key == kafka::ApiKey::kEnvelope || key == kafka::ApiKey::kCreateTopics;
}

bool IsTransient(const Status& status) {
  // A controller may reject a login while a password is being changed. The transport logs that error.
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsUnauthenticated(status);
}

}  // namespace

ControllerChannel::ControllerChannel(ControllerChannelOptions options, controller::Controller* controller,
                                     env::Env& env)
    : options_(std::move(options)),
      controller_(controller),
      env_(env),
      node_link_(MakeControllerClient(options_, env)),
      client_link_(MakeControllerClient(options_, env)) {}

bool ControllerChannel::is_local() const { return controller_ != nullptr && controller_->is_active(); }

std::optional<env::Endpoint> ControllerChannel::LeaderEndpoint() const {
  if (leader_.id == kNoNode || leader_.is_local || leader_.endpoints.empty()) return std::nullopt;
  for (const std::string& name : options_.listener_names) {
    for (const raft::VoterEndpoint& endpoint : leader_.endpoints) {
      if (endpoint.name == name) return env::Endpoint{endpoint.host, endpoint.port};
    }
  }
  const raft::VoterEndpoint& any = leader_.endpoints.front();
  return env::Endpoint{any.host, any.port};
}

env::Task<StatusOr<RawResponse>> ControllerChannel::CallRemotely(AnyRequest request,
                                                                 absl::Duration attempt_timeout) {
  DOHLE_CHECK(env::Executor::Current() == env_.executors.front());
  std::optional<env::Endpoint> endpoint = LeaderEndpoint();
  if (!endpoint) co_return UnavailableError("no active controller is known");
  kafka::client::NodeClient& link = IsOnBehalfOfClient(request.key()) ? client_link_ : node_link_;
  link.SetEndpoint(std::move(endpoint));
  // A late response still arrives on the link, which thereby learns that the controller is only slow.
  if (&link == &node_link_)
    attempt_timeout =
        std::max(attempt_timeout, std::min(link.Stretch(attempt_timeout), kMaxStretchedAttempt));
  // The request borrows from the caller, so it must not still wait for a connection after a timeout.
  const Status connected = co_await link.Connect(attempt_timeout);
  if (!connected.ok()) co_return connected;
  const kafka::VersionRange versions = request.versions();
  auto call = link.CallRaw(std::move(request), versions);
  StatusOr<RawResponse> response = co_await env::WithTimeout(attempt_timeout, std::move(call));
  if (!absl::IsDeadlineExceeded(response.status())) co_return response;
  co_return MakeStatus(StatusCode::kDeadlineExceeded, "the active controller did not respond in time");
}

template <typename Response, typename Request>
env::Task<StatusOr<DecodedResponse<Response>>> ControllerChannel::Call(const Request& request,
                                                                       absl::Duration timeout,
                                                                       absl::Duration attempt_timeout) {
  const std::shared_ptr<ClientBudget> budget = waiting_client_requests_;
  ClientCharge waiting;
  std::string_view address;
  if constexpr (std::is_same_v<Request, kafka::EnvelopeRequest>) address = request.client_host_address.view();
  if (IsOnBehalfOfClient(Request::kApiKey) && !waiting.TrySet(*budget, address, 1)) {
    co_return MakeStatus(StatusCode::kResourceExhausted,
                         "Too many requests are waiting for the active controller. Try again later.");
  }
  const env::MonotonicTime give_up = env_.clock.Now() + timeout;
  for (int failures = 0;; ++failures) {
    const bool was_local = is_local();
    StatusOr<DecodedResponse<Response>> result;
    if (was_local) {
      result = ToResponse(co_await CallLocally(*controller_, request));
    } else {
      auto call = CallRemotely(AnyRequest(request), attempt_timeout);
      result = kafka::client::DecodeResponse<Response>(
          co_await env::RunOn(*env_.executors.front(), std::move(call)));
    }
    Status reason = result.status();
    if (result.ok() && !HasNotControllerError(result->message)) {
      last_response_ = env_.clock.Now();
      unresponsive_ = false;
      co_return result;
    }
    if (result.ok()) reason = UnavailableError("NOT_CONTROLLER");
    DOHLE_CHECK(!reason.ok());
    if (stopped_) co_return MakeStatus(StatusCode::kCancelled, "this node is stopping");
    // If the local controller is still active but cannot serve the request, its metadata log has failed and a
    // retry would not help.
    if (!IsTransient(reason) || (was_local && is_local())) co_return reason;
    const absl::Duration left = give_up - env_.clock.Now();
    if (left <= absl::ZeroDuration()) co_return reason;
    co_await WaitForChange(std::min(left, kControllerBackoff.Delay(failures)));
  }
}

env::Task<Status> ControllerChannel::RunForDataPath(env::Task<Status> work) {
  constexpr absl::Duration kMaxWait = absl::Milliseconds(200);
  constexpr int kMaxUnattendedTasks = 100;
  const bool waits = !unresponsive_;
  const auto done = std::make_shared<env::OneShot<Status>>();
  if (waits || data_path_tasks_ < kMaxUnattendedTasks)
    env::Spawn(*env::Executor::Current(), RunCounted(std::move(work), done));
  if (waits) {
    std::optional<Status> result = co_await done->WaitFor(kMaxWait);
    if (result) co_return *std::move(result);
    unresponsive_ = true;
  }
  co_return MakeStatus(StatusCode::kDeadlineExceeded, "the active controller has not responded yet");
}

env::Task<void> ControllerChannel::RunCounted(env::Task<Status> work,
                                              std::shared_ptr<env::OneShot<Status>> done) {
  ++data_path_tasks_;
  Status result = co_await std::move(work);
  DOHLE_CHECK(data_path_tasks_ > 0);
  --data_path_tasks_;
  done->Set(std::move(result));
}

env::Task<bool> ControllerChannel::WaitForChange(absl::Duration timeout) {
  const std::shared_ptr<env::StopSignal> change = change_.load();
  co_await change->SleepFor(timeout);
  co_return !stopped_;
}

env::Task<void> ControllerChannel::OnLeaderChange(metadata::QuorumLeader leader) {
  if (leader != leader_) {
    node_link_.Disconnect();
    client_link_.Disconnect();
  }
  leader_ = std::move(leader);
  Wake();
  co_return;
}

void ControllerChannel::Wake() { change_.exchange(std::make_shared<env::StopSignal>())->Stop(); }

void ControllerChannel::Stop() {
  stopped_ = true;
  node_link_.Close();
  client_link_.Close();
  Wake();
}

template env::Task<StatusOr<DecodedResponse<kafka::AllocateProducerIdsResponse>>> ControllerChannel::Call(
    const kafka::AllocateProducerIdsRequest&, absl::Duration, absl::Duration);
template env::Task<StatusOr<DecodedResponse<kafka::AlterPartitionResponse>>> ControllerChannel::Call(
    const kafka::AlterPartitionRequest&, absl::Duration, absl::Duration);
template env::Task<StatusOr<DecodedResponse<kafka::AssignReplicasToDirsResponse>>> ControllerChannel::Call(
    const kafka::AssignReplicasToDirsRequest&, absl::Duration, absl::Duration);
template env::Task<StatusOr<DecodedResponse<kafka::BrokerHeartbeatResponse>>> ControllerChannel::Call(
    const kafka::BrokerHeartbeatRequest&, absl::Duration, absl::Duration);
template env::Task<StatusOr<DecodedResponse<kafka::BrokerRegistrationResponse>>> ControllerChannel::Call(
    const kafka::BrokerRegistrationRequest&, absl::Duration, absl::Duration);
template env::Task<StatusOr<DecodedResponse<kafka::ControllerRegistrationResponse>>> ControllerChannel::Call(
    const kafka::ControllerRegistrationRequest&, absl::Duration, absl::Duration);
template env::Task<StatusOr<DecodedResponse<kafka::CreateTopicsResponse>>> ControllerChannel::Call(
    const kafka::CreateTopicsRequest&, absl::Duration, absl::Duration);
template env::Task<StatusOr<DecodedResponse<kafka::EnvelopeResponse>>> ControllerChannel::Call(
    const kafka::EnvelopeRequest&, absl::Duration, absl::Duration);

}  // namespace dohle::server
