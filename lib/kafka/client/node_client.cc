#include "lib/kafka/client/node_client.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>

#include "lib/base/check.h"
#include "lib/base/error_cause.h"
#include "lib/env/one_shot.h"
#include "lib/env/stop_signal.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"
#include "lib/kafka/replica_id.h"

namespace dohle::kafka::client {

// The recent delays of the node, which all sessions of a client share.
struct NodeClient::Delays {
  const env::Clock& clock;
  Patience requests;
  // An abandoned handshake wastes the most work, and a longer one delays no caller, so its timeout grows faster.
  Patience handshakes{4, absl::Seconds(30)};

  absl::Duration Now() const { return clock.Now().since_origin(); }
  // Records a wait that began at `began` and was limited to `timeout`.
  void Record(Patience& patience, absl::Duration began, absl::Duration timeout) const {
    const absl::Duration now = Now();
    patience.Record(std::min(now - began, timeout), now);
  }
};

// One connection attempt and the resulting connection. A coroutine that has suspended uses only its session,
// because the client may have started another one or may have been destroyed.
struct NodeClient::Session {
  NodeClientOptions options;
  env::Endpoint endpoint;
  std::shared_ptr<Delays> delays;
  absl::Duration connect_timeout;
  bool patient = false;          // True if the attempt has more time than the options give it.
  int64_t earlier_failures = 0;  // The number of failed attempts that directly precede this one.
  std::optional<Status> result;  // It is empty until the attempt has ended or has been abandoned.
  env::StopSignal has_result;
  env::MonotonicTime retry_at;  // It is set if the attempt has failed.
  std::unique_ptr<BrokerConnection> connection;
  std::map<ApiKey, VersionRange> versions;
  std::map<std::string, VersionRange, std::less<>> features;
  size_t calls = 0;  // The requests that are in flight or wait for their turn.
  std::deque<std::shared_ptr<env::OneShot<bool>>> waiting_for_turn;

  static env::Task<void> Open(std::shared_ptr<Session> self, env::Transport& transport,
                              env::Executor& executor) {
    ConnectionOptions stretched = self->options.connection;
    stretched.connect_timeout = self->connect_timeout;
    const absl::Duration began = self->delays->Now();
    auto opening = BrokerConnection::Open(transport, executor, self->endpoint, std::move(stretched));
    auto opened = co_await std::move(opening);
    self->RecordOpening(opened.status(), began);
    if (self->result) co_return;
    Status status = opened.status();
    if (opened.ok()) {
      self->connection = *std::move(opened);
      if (self->options.negotiation != Negotiation::kNone) status = co_await self->Negotiate();
    }
    if (!status.ok())
      self->retry_at = executor.clock().Now() + self->options.backoff.Delay(self->earlier_failures);
    if (!self->result) self->SetResult(std::move(status));
  }

  // A host that cannot be reached is not slow. The attempts must stay short, so that one reaches it soon after its
  // return.
  void RecordOpening(const Status& status, absl::Duration began) const {
    if (status.ok() || CauseOf(status) == ErrorCause::kSlowHandshake)
      return delays->Record(delays->handshakes, began, connect_timeout);
    delays->handshakes.Reset();
    if (env::IsRefused(status)) delays->requests.Reset();
  }

  env::Task<StatusOr<RawResponse>> Exchange(AnyRequest request, int16_t version) {
    const absl::Duration began = delays->Now();
    const absl::Duration timeout = delays->requests.Stretch(options.connection.request_timeout, began);
    StatusOr<RawResponse> response = co_await connection->CallRaw(std::move(request), version, timeout);
    if (response.ok() || absl::IsDeadlineExceeded(response.status()))
      delays->Record(delays->requests, began, timeout);
    co_return response;
  }

  env::Task<Status> Negotiate() {
    ApiVersionsRequest request;
    request.client_software_name = Text::Copy(kDohleSoftwareName);
    request.client_software_version = "1";
    // Version 4 is the first that reports features whose minimum level is 0 (KAFKA-17011).
    const int16_t version = options.negotiation == Negotiation::kVersionsAndFeatures ? 4 : 3;
    auto call = AwaitResponse<ApiVersionsResponse>(Exchange(AnyRequest(std::move(request)), version));
    const auto response = co_await std::move(call);
    if (!response.ok()) co_return CallError(response.status());
    if (response->message.error_code != 0) {
      co_return MakeStatus(StatusCode::kUnimplemented, "{} refused ApiVersions with {}",
                           env::ToString(endpoint), Name(ErrorFromCode(response->message.error_code)));
    }
    for (const auto& api : response->message.api_keys)
      versions[static_cast<ApiKey>(api.api_key)] = {api.min_version, api.max_version};
    for (const auto& feature : response->message.supported_features)
      features[std::string(feature.name.view())] = {feature.min_version, feature.max_version};
    co_return OkStatus();
  }

  void SetResult(Status status) {
    if (!status.ok() && connection != nullptr) connection->Close();
    result = std::move(status);
    has_result.Stop();
  }

  StatusOr<int16_t> ChooseVersion(ApiKey key, VersionRange wanted) const {
    if (options.negotiation == Negotiation::kNone) return wanted.max;
    const auto supported = versions.find(key);
    if (supported == versions.end())
      return MakeStatus(StatusCode::kUnimplemented, "{} does not support {}", env::ToString(endpoint),
                        ApiName(key));
    const VersionRange common = Intersect(wanted, supported->second);
    if (common.min <= common.max) return common.max;
    return MakeStatus(StatusCode::kUnimplemented,
                      "{} supports versions {}-{} of {}, but the client needs one of {}-{}",
                      env::ToString(endpoint), supported->second.min, supported->second.max, ApiName(key),
                      wanted.min, wanted.max);
  }

  static VersionRange Intersect(VersionRange a, VersionRange b) {
    return {std::max(a.min, b.min), std::min(a.max, b.max)};
  }
  Status CallError(const Status& error) const {
    return absl::IsUnavailable(error) ? Status(options.lost_connection_code, error.message()) : error;
  }
  Status ClosedError() const {
    return MakeStatus(options.lost_connection_code, "the connection to {} was closed",
                      env::ToString(endpoint));
  }
};

NodeClient::NodeClient(env::Transport& transport, env::Executor& executor, NodeClientOptions options,
                       std::optional<env::Endpoint> endpoint)
    : transport_(transport),
      executor_(executor),
      options_(std::move(options)),
      endpoint_(std::move(endpoint)),
      delays_(std::make_shared<Delays>(Delays{executor.clock(), options_.patience})) {
  DOHLE_CHECK(options_.max_in_flight > 0);
}

void NodeClient::SetEndpoint(std::optional<env::Endpoint> endpoint) {
  if (endpoint != endpoint_) Disconnect();
  endpoint_ = std::move(endpoint);
}

bool NodeClient::connected() const {
  return session_ != nullptr && session_->result && session_->result->ok() && !session_->connection->closed();
}

bool NodeClient::connecting() const { return session_ != nullptr && !session_->result; }

bool NodeClient::connecting_patiently() const { return connecting() && session_->patient; }

absl::Duration NodeClient::Stretch(absl::Duration timeout) const {
  return delays_->requests.Stretch(timeout, delays_->Now());
}

void NodeClient::ForgetDelays() { delays_->requests.Reset(); }

bool NodeClient::backing_off() const {
  return session_ != nullptr && executor_.clock().Now() < session_->retry_at;
}

void NodeClient::StartSession() {
  const std::shared_ptr<Session> previous = std::exchange(session_, std::make_shared<Session>());
  if (previous != nullptr && !previous->result->ok())
    session_->earlier_failures = previous->earlier_failures + 1;
  session_->options = options_;
  session_->endpoint = *endpoint_;
  session_->delays = delays_;
  const ConnectionOptions& configured = options_.connection;
  session_->connect_timeout = delays_->handshakes.Stretch(configured.connect_timeout, delays_->Now());
  session_->patient = session_->connect_timeout > configured.connect_timeout ||
                      Stretch(configured.request_timeout) > configured.request_timeout;
  env::Spawn(executor_, Session::Open(session_, transport_, executor_));
}

env::Task<Status> NodeClient::Connect(absl::Duration max_wait) {
  if (connected()) co_return OkStatus();
  if (closed_) co_return MakeStatus(StatusCode::kCancelled, "the client is closed");
  if (!endpoint_) co_return UnavailableError("the address of the node is unknown");
  if (session_ == nullptr || (session_->result && !backing_off())) StartSession();
  const std::shared_ptr<Session> session = session_;
  // A frozen node accepts connections too, and it must not delay a caller beyond the configured timeouts.
  const ConnectionOptions& configured = session->options.connection;
  const absl::Duration first_wait =
      session->patient ? std::min(max_wait, configured.connect_timeout) : max_wait;
  co_await session->has_result.SleepFor(first_wait);
  const absl::Duration longest_wait = std::min(max_wait, configured.request_timeout);
  if (!session->result && session->connection != nullptr && longest_wait > first_wait)
    co_await session->has_result.SleepFor(longest_wait - first_wait);
  if (!session->result)
    co_return MakeStatus(StatusCode::kDeadlineExceeded, "{} did not respond in time",
                         env::ToString(session->endpoint));
  if (session->result->ok() && session->connection->closed()) co_return session->ClosedError();
  co_return *session->result;
}

env::Task<StatusOr<RawResponse>> NodeClient::CallRaw(AnyRequest request, VersionRange versions) {
  if (!connected()) {
    const Status status = co_await Connect();
    if (!status.ok()) co_return status;
  }
  // The client still exists, because its destructor would have made Connect() fail.
  const std::shared_ptr<Session> session = session_;
  const StatusOr<int16_t> version =
      session->ChooseVersion(request.key(), Session::Intersect(versions, request.versions()));
  if (!version.ok()) co_return version.status();
  if (++session->calls > options_.max_in_flight) {
    const auto turn = session->waiting_for_turn.emplace_back(std::make_shared<env::OneShot<bool>>());
    co_await turn->WaitForever();
  }
  StatusOr<RawResponse> response = co_await session->Exchange(std::move(request), *version);
  --session->calls;
  if (!session->waiting_for_turn.empty()) {
    session->waiting_for_turn.front()->Set(true);
    session->waiting_for_turn.pop_front();
  }
  if (!response.ok()) co_return session->CallError(response.status());
  co_return response;
}

VersionRange NodeClient::SupportedFeature(std::string_view feature) const {
  DOHLE_CHECK(connected() && options_.negotiation == Negotiation::kVersionsAndFeatures);
  const auto found = session_->features.find(feature);
  return found == session_->features.end() ? VersionRange{0, 0} : found->second;
}

void NodeClient::Disconnect() {
  if (const auto session = std::exchange(session_, nullptr)) session->SetResult(session->ClosedError());
}

void NodeClient::Close() {
  closed_ = true;
  Disconnect();
}

}  // namespace dohle::kafka::client
