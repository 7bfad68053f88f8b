#include "broker/server/node/controller_channel.h"

#include <algorithm>
#include <utility>

#include "broker/controller/controller.h"
#include "broker/server/metrics/error_tally.h"
#include "lib/base/log.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/allocate_producer_ids_request.h"
#include "lib/kafka/messages/allocate_producer_ids_response.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_request.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_response.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/broker_registration_response.h"
#include "lib/kafka/messages/controller_registration_request.h"
#include "lib/kafka/messages/controller_registration_response.h"
#include "lib/kafka/messages/create_topics_request.h"
#include "lib/kafka/messages/create_topics_response.h"
#include "lib/kafka/messages/envelope_request.h"
#include "lib/kafka/messages/envelope_response.h"

namespace dohle::server {
namespace {

using kafka::client::AnyRequest;
using kafka::client::BrokerConnection;
using kafka::client::DecodedResponse;
using kafka::client::RawResponse;

constexpr absl::Duration kInitialBackoff = absl::Milliseconds(20);
constexpr absl::Duration kMaxBackoff = absl::Seconds(1);
constexpr int16_t kApiVersionsVersion = 3;

Status TimedOut() {
  return MakeStatus(StatusCode::kDeadlineExceeded, "the active controller did not respond in time");
}

Status NoLeader() { return MakeStatus(StatusCode::kUnavailable, "no active controller is known"); }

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
auto CallLocally(controller::Controller& c, const kafka::CreateTopicsRequest& r) { return c.CreateTopics(r); }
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

// Counts one waiting request for as long as it exists.
class WaitingRequest {
 public:
  explicit WaitingRequest(std::shared_ptr<std::atomic<int>> count)
      : count_(std::move(count)), position_(++*count_) {}
  WaitingRequest(const WaitingRequest&) = delete;
  ~WaitingRequest() { --*count_; }

  bool admitted() const { return position_ <= kMaxWaitingClientRequests; }

 private:
  const std::shared_ptr<std::atomic<int>> count_;
  const int position_;
};

bool IsTransient(const Status& status) {
  // A controller may reject a login while a password is being changed. The transport logs that error.
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsUnauthenticated(status);
}

}  // namespace

ControllerChannel::ControllerChannel(ControllerChannelOptions options, controller::Controller* controller,
                                     env::Env& env)
    : options_(std::move(options)), controller_(controller), env_(env) {}

ControllerChannel::~ControllerChannel() = default;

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

void ControllerChannel::CompleteLink(Link& link, Status status) {
  if (link.settled) return;
  link.settled = true;
  link.status = std::move(status);
  for (const auto& waiter : std::exchange(link.waiting, {})) waiter->Set(true);
}

void ControllerChannel::DropLinks() {
  for (const LinkPtr& link : {std::exchange(node_link_, nullptr), std::exchange(client_link_, nullptr)}) {
    if (link == nullptr) continue;
    CompleteLink(*link, MakeStatus(StatusCode::kUnavailable, "the active controller has changed"));
    if (link->connection != nullptr) link->connection->Close();
  }
}

env::Task<void> ControllerChannel::Open(LinkPtr link, env::Endpoint endpoint) {
  kafka::client::ConnectionOptions options;
  options.client_id = options_.client_id;
  options.connect_timeout = options_.connect_timeout;
  options.request_timeout = options_.request_timeout;
  auto opened = co_await BrokerConnection::Open(env_.transport, *env_.executors.front(), std::move(endpoint),
                                                std::move(options));
  if (!opened.ok() || link->settled) {
    CompleteLink(*link, opened.status());
    co_return;
  }
  link->connection = std::move(*opened);
  kafka::ApiVersionsRequest request;
  request.client_software_name = "dohle";
  request.client_software_version = "1";
  auto result =
      co_await link->connection->Call<kafka::ApiVersionsResponse>(std::move(request), kApiVersionsVersion);
  if (!result.ok()) {
    CompleteLink(*link, result.status());
    co_return;
  }
  for (const auto& api : result->message.api_keys) {
    link->versions[api.api_key] = {api.min_version, api.max_version};
  }
  CompleteLink(*link, OkStatus());
}

env::Task<StatusOr<ControllerChannel::LinkPtr>> ControllerChannel::CurrentLink(
    kafka::ApiKey key, absl::Duration attempt_timeout) {
  if (stopped_) co_return MakeStatus(StatusCode::kCancelled, "this node is stopping");
  std::optional<env::Endpoint> endpoint = LeaderEndpoint();
  if (!endpoint) co_return NoLeader();
  LinkPtr& current = IsOnBehalfOfClient(key) ? client_link_ : node_link_;
  const bool lost =
      current != nullptr && current->settled &&
      (!current->status.ok() || current->connection == nullptr || current->connection->closed());
  if (lost) current = nullptr;
  if (current == nullptr) {
    current = std::make_shared<Link>();
    env::Spawn(*env_.executors.front(), Open(current, std::move(*endpoint)));
  }
  const LinkPtr link = current;
  if (link != nullptr && !link->settled) {
    auto opened = std::make_shared<env::OneShot<bool>>();
    link->waiting.push_back(opened);
    if (!co_await opened->WaitFor(attempt_timeout)) co_return TimedOut();
  }
  if (link == nullptr) co_return NoLeader();
  if (!link->status.ok()) co_return link->status;
  co_return link;
}

env::Task<void> ControllerChannel::Exchange(AnyRequest request, absl::Duration attempt_timeout,
                                            std::shared_ptr<env::OneShot<StatusOr<RawResponse>>> done) {
  StatusOr<LinkPtr> link = co_await CurrentLink(request.key(), attempt_timeout);
  if (!link.ok()) {
    done->Set(link.status());
    co_return;
  }
  const auto served = (*link)->versions.find(static_cast<int16_t>(request.key()));
  const kafka::VersionRange theirs =
      served == (*link)->versions.end() ? kafka::VersionRange() : served->second;
  const int16_t version = std::min(theirs.max, request.versions().max);
  if (version < std::max(theirs.min, request.versions().min)) {
    done->Set(MakeStatus(StatusCode::kUnimplemented,
                         "the active controller does not support any version of {} that this node supports",
                         kafka::ApiName(request.key())));
    co_return;
  }
  const std::shared_ptr<BrokerConnection> connection = (*link)->connection;
  env::Executor& executor = *env_.executors.front();
  env::TimerId attempt_timer = env::kNoTimer;
  if (attempt_timeout != absl::InfiniteDuration())
    attempt_timer = executor.RunAfter(attempt_timeout, [done] { done->Set(TimedOut()); });
  // The caller may have timed out and the channel may have been destroyed when this call returns, so no
  // member may be used afterwards.
  done->Set(co_await connection->CallRaw(std::move(request), version));
  if (attempt_timer != env::kNoTimer) executor.Cancel(attempt_timer);
}

env::Task<StatusOr<RawResponse>> ControllerChannel::CallRemotely(AnyRequest request,
                                                                 absl::Duration attempt_timeout) {
  auto done = std::make_shared<env::OneShot<StatusOr<RawResponse>>>();
  env::Spawn(*env_.executors.front(), Exchange(std::move(request), attempt_timeout, done));
  std::optional<StatusOr<RawResponse>> response = co_await done->WaitForever();
  co_return std::move(*response);
}

template <typename Response, typename Request>
env::Task<StatusOr<DecodedResponse<Response>>> ControllerChannel::Call(const Request& request,
                                                                       absl::Duration timeout,
                                                                       absl::Duration attempt_timeout) {
  std::optional<WaitingRequest> waiting;
  if (IsOnBehalfOfClient(Request::kApiKey) && !waiting.emplace(waiting_client_requests_).admitted()) {
    co_return MakeStatus(StatusCode::kResourceExhausted,
                         "Too many requests are waiting for the active controller. Try again later.");
  }
  const env::MonotonicTime give_up = env_.clock.Now() + timeout;
  absl::Duration pause = kInitialBackoff;
  for (;;) {
    const bool was_local = is_local();
    StatusOr<DecodedResponse<Response>> result;
    if (was_local) {
      result = ToResponse(co_await CallLocally(*controller_, request));
    } else {
      AnyRequest copy(request);
      result =
          kafka::client::DecodeResponse<Response>(co_await CallRemotely(std::move(copy), attempt_timeout));
    }
    Status reason = result.status();
    if (result.ok() && !HasNotControllerError(result->message)) {
      last_response_ = env_.clock.Now();
      unresponsive_ = false;
      co_return result;
    }
    if (result.ok()) reason = MakeStatus(StatusCode::kUnavailable, "NOT_CONTROLLER");
    if (stopped_) co_return MakeStatus(StatusCode::kCancelled, "this node is stopping");
    // If the local controller is still active but cannot serve the request, its metadata log has failed and a
    // retry would not help.
    if (!IsTransient(reason) || (was_local && is_local())) co_return reason;
    const absl::Duration left = give_up - env_.clock.Now();
    if (left <= absl::ZeroDuration()) co_return reason;
    co_await WaitForChange(std::min(left, pause));
    pause = std::min(pause * 2, kMaxBackoff);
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
  --data_path_tasks_;
  done->Set(std::move(result));
}

env::Task<bool> ControllerChannel::WaitForChange(absl::Duration timeout) {
  const std::shared_ptr<env::StopSignal> change = change_.load();
  co_await change->SleepFor(timeout);
  co_return !stopped_;
}

env::Task<void> ControllerChannel::OnLeaderChange(metadata::QuorumLeader leader) {
  if (leader != leader_) DropLinks();
  leader_ = std::move(leader);
  Wake();
  co_return;
}

void ControllerChannel::Wake() { change_.exchange(std::make_shared<env::StopSignal>())->Stop(); }

void ControllerChannel::Stop() {
  stopped_ = true;
  DropLinks();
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
