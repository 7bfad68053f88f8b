#include "broker/server/authentication/sasl_session.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "broker/server/network/message_codec.h"
#include "broker/server/network/principal_limit.h"
#include "lib/env/limited_log.h"
#include "lib/env/sleep.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/request_header.h"
#include "lib/kafka/messages/sasl_authenticate_request.h"
#include "lib/kafka/messages/sasl_authenticate_response.h"
#include "lib/kafka/messages/sasl_handshake_request.h"
#include "lib/kafka/messages/sasl_handshake_response.h"

namespace dohle::server {
namespace {

using kafka::ApiKey;
using kafka::ErrorCode;

constexpr absl::Duration kMinTimeBetweenReauthentications = absl::Seconds(1);
// Only a small Metadata request is decoded for an error response, because the client has not authenticated.
constexpr size_t kMaxRefusedMetadataBytes = 1024;

ApiKey KeyOfFrame(std::string_view frame) { return static_cast<ApiKey>(kafka::Reader(frame).Int16()); }

// Stores the header's fields in `context`, and returns the body. Returns nothing if the header is malformed
// or the version is not served.
std::optional<std::string_view> TakeHeader(RequestContext& context, const ServedApi& api) {
  kafka::Reader peek(context.frame());
  peek.Skip(sizeof(int16_t));
  context.api_version = peek.Int16();
  if (!peek.ok() || !api.versions.contains(context.api_version)) return std::nullopt;
  kafka::RequestHeader header;
  kafka::Reader reader(context.frame());
  if (!Decode(reader, kafka::RequestHeaderVersion(api.key, context.api_version), &header).ok())
    return std::nullopt;
  context.correlation_id = header.correlation_id;
  return context.frame().substr(reader.position());
}

template <typename Request>
std::optional<Request> DecodeBody(const RequestContext& context, std::string_view body) {
  Request request;
  size_t decoded_bytes = 0;
  if (!DecodeRequest(body, context.api_version, &request, &decoded_bytes).ok()) return std::nullopt;
  return request;
}

// Returns the response to a request that arrives between the handshake and the last token. There is none if
// the error would only fit into the entries of the response, because the request would have to be decoded.
std::optional<kafka::EncodedMessage> IllegalStateResponse(RequestContext& context, const ServedApi& api,
                                                          std::string_view body) {
  const int16_t error = kafka::ToCode(ErrorCode::kIllegalSaslState);
  if (api.key != ApiKey::kMetadata) return api.refuse == nullptr ? std::nullopt : api.refuse(context, error);
  // Metadata is the request that a client sends first if it believes that the authentication is over.
  const kafka::DecodeLimit limit(4 * kMaxRefusedMetadataBytes);
  kafka::MetadataRequest request;
  kafka::Reader reader(body.substr(0, kMaxRefusedMetadataBytes));
  if (!Decode(reader, context.api_version, &request).ok()) return std::nullopt;
  kafka::MetadataResponse response;
  response.error_code = error;
  for (size_t i = 0; request.topics && i < request.topics->size(); ++i) {
    response.topics.push_back({.error_code = error,
                               .name = (*request.topics)[i].name.value_or(kafka::Text()),
                               .topic_id = (*request.topics)[i].topic_id});
  }
  return EncodeResponse(context, api.key, context.api_version, response);
}

std::optional<kafka::EncodedMessage> TokenResponse(RequestContext& context, bool bare, std::string_view token,
                                                   int64_t session_lifetime_ms = 0) {
  if (bare) {
    kafka::Writer writer(sizeof(int32_t));
    writer.Int32(static_cast<int32_t>(token.size()));
    kafka::EncodedMessage message = writer.Finish();
    message.bytes += token;
    return message;
  }
  kafka::SaslAuthenticateResponse response;
  response.error_message = kafka::Text();
  response.auth_bytes = token;
  response.session_lifetime_ms = session_lifetime_ms;
  return EncodeResponse(context, ApiKey::kSaslAuthenticate, context.api_version, response);
}

}  // namespace

std::unique_ptr<Authenticator> SaslListener::NewAuthenticator(const env::Clock& clock,
                                                              const ListenerMetrics& metrics) {
  return std::make_unique<SaslSession>(*this, clock, metrics);
}

bool SaslSession::StartsReauthentication(const RequestContext& context) const {
  return expires_at_ != env::MonotonicTime::Max() && KeyOfFrame(context.frame()) == ApiKey::kSaslHandshake &&
         context.received_at >= earliest_reauthentication_;
}

bool SaslSession::Intercepts(const RequestContext& context) const {
  return state_ != State::kAuthenticated || context.received_at > expires_at_ ||
         StartsReauthentication(context);
}

std::optional<Authenticator::FrameLimit> SaslSession::frame_limit() const {
  if (state_ == State::kAuthenticated) return std::nullopt;
  return FrameLimit{listener_.max_request_bytes, /*allow_empty=*/state_ == State::kBareToken};
}

std::optional<CloseReason> SaslSession::CheckSession(const ConnectionInfo& connection) {
  if (credential_ != nullptr && credential_->IsRevoked()) {
    log::LimitedInfo("sasl",
                     "Closing the connection from {}, because the credential of {} is no longer valid.",
                     connection.client_host, connection.principal.ToString());
    return CloseReason::kCredentialRevoked;
  }
  // A re-authentication has no time limit, because its responses may be queued behind a long JoinGroup request.
  if (has_authenticated_ || clock_.Now() - began_at_ < kAuthenticationTimeout) return std::nullopt;
  // A connection that has failed is normally closed earlier, unless its client does not read the response.
  if (state_ == State::kFailed) return CloseReason::kAuthenticationFailed;
  log::LimitedInfo(
      "sasl", "Closing the connection from {} to listener {}. It has not authenticated within {}.",
      connection.client_host, connection.listener_name, absl::FormatDuration(kAuthenticationTimeout));
  return CloseReason::kAuthenticationTimeout;
}

env::Task<SaslSession::Reply> SaslSession::Serve(RequestContext& context, const Dispatcher& dispatcher) {
  if (state_ == State::kFailed) {
    context.CloseConnection(CloseReason::kAuthenticationFailed);
    co_return std::nullopt;
  }
  if (state_ == State::kAuthenticated) {
    if (!StartsReauthentication(context)) {
      log::LimitedInfo("sasl", "Closing the connection from {}, because the session of {} has expired.",
                       context.connection.client_host, context.connection.principal.ToString());
      metrics_.expired_connections_killed.Increment();
      state_ = State::kFailed;
      context.CloseConnection(CloseReason::kSessionExpired);
      co_return std::nullopt;
    }
    earliest_reauthentication_ = context.received_at + kMinTimeBetweenReauthentications;
    requests_ = 0;
    state_ = State::kHandshake;
  }
  Reply reply;
  if (++requests_ > kMaxRequestsPerAuthentication) {
    Fail(context, "The authentication needs too many requests.");
  } else if (state_ == State::kChangedMechanism) {
    Fail(context, "The mechanism differs from that of the first authentication.");
  } else if (state_ == State::kBareToken) {
    reply = co_await ServeToken(context, context.frame());
  } else {
    reply = co_await ServeRequest(context, dispatcher);
  }
  if (state_ == State::kAuthenticated || state_ == State::kFailed) exchange_ = nullptr;
  if (state_ == State::kFailed) {
    context.FreeFrame(0);
    co_await env::Sleep(listener_.failure_delay);
  }
  co_return reply;
}

env::Task<SaslSession::Reply> SaslSession::ServeRequest(RequestContext& context,
                                                        const Dispatcher& dispatcher) {
  const ApiKey key = KeyOfFrame(context.frame());
  if (key == ApiKey::kApiVersions && state_ == State::kVersionsOrHandshake)
    co_return co_await ServeApiVersions(context, dispatcher);
  const ServedApi* api = dispatcher.Find(static_cast<int16_t>(key));
  const std::optional<std::string_view> body = api == nullptr ? std::nullopt : TakeHeader(context, *api);
  if (!body) co_return Fail(context, "The request is malformed, or its API or version is not supported.");
  if (state_ != State::kAuthenticateRequest) {
    if (key == ApiKey::kSaslHandshake) co_return ServeHandshake(context, *body);
    co_return Fail(context, fmt::format("The client sent {} instead of SaslHandshake. Check that its "
                                        "security.protocol is SASL_PLAINTEXT or SASL_SSL.",
                                        kafka::ApiName(key)));
  }
  if (key != ApiKey::kSaslAuthenticate) {
    Reply reply = IllegalStateResponse(context, *api, *body);
    Fail(context, fmt::format("The client sent {} instead of SaslAuthenticate.", kafka::ApiName(key)));
    if (reply && reply->error != nullptr) reply.reset();
    co_return reply;
  }
  const auto request = DecodeBody<kafka::SaslAuthenticateRequest>(context, *body);
  if (!request) co_return Fail(context, "The SaslAuthenticate request is malformed.");
  co_return co_await ServeToken(context, request->auth_bytes.view());
}

env::Task<SaslSession::Reply> SaslSession::ServeApiVersions(RequestContext& context,
                                                            const Dispatcher& dispatcher) {
  context.tally_errors = true;
  Reply reply = co_await dispatcher.Dispatch(context, context.frame());
  if (context.close_reason()) {
    state_ = State::kFailed;
  } else if (context.errors.none > 0) {
    // After an error, such as an unsupported version, the client may ask again.
    state_ = State::kHandshake;
  }
  co_return reply;
}

SaslSession::Reply SaslSession::ServeHandshake(RequestContext& context, std::string_view body) {
  const auto request = DecodeBody<kafka::SaslHandshakeRequest>(context, body);
  if (!request) return Fail(context, "The SaslHandshake request is malformed.");
  kafka::SaslHandshakeResponse response;
  const SaslListener::EnabledMechanism* chosen = nullptr;
  const auto mechanisms = listener_.mechanisms.Current();
  for (const SaslListener::EnabledMechanism& enabled : *mechanisms) {
    response.mechanisms.emplace_back(std::string(enabled.server->name()));
    if (enabled.server->name() == request->mechanism.view()) chosen = &enabled;
  }
  if (chosen == nullptr) {
    response.error_code = kafka::ToCode(ErrorCode::kUnsupportedSaslMechanism);
    // RFC 4422 limits the name of a mechanism to 20 characters.
    Fail(context, fmt::format("The mechanism \"{}\" is not in sasl.enabled.mechanisms.",
                              absl::CHexEscape(std::string(request->mechanism.view().substr(0, 20)))));
  } else if (has_authenticated_ && chosen->server->name() != mechanism_->server->name()) {
    state_ = State::kChangedMechanism;
  } else {
    exchange_ = chosen->server->NewExchange();
    mechanism_ = {mechanisms, chosen};
    state_ = context.api_version == 0 ? State::kBareToken : State::kAuthenticateRequest;
  }
  return EncodeResponse(context, ApiKey::kSaslHandshake, context.api_version, response);
}

env::Task<SaslSession::Reply> SaslSession::ServeToken(RequestContext& context, std::string_view token) {
  sasl::ServerStep step = co_await exchange_->Evaluate(token);
  switch (step.kind) {
    case sasl::ServerStep::Kind::kChallenge:
      co_return TokenResponse(context, state_ == State::kBareToken, step.token);
    case sasl::ServerStep::Kind::kSuccess:
      co_return Complete(context, std::move(step));
    case sasl::ServerStep::Kind::kFailure:
      co_return Reject(context, step.reason, std::move(step.client_message));
    case sasl::ServerStep::Kind::kRetriableFailure:
      break;
  }
  co_return Fail(context, step.reason);
}

SaslSession::Reply SaslSession::Complete(RequestContext& context, sasl::ServerStep step) {
  // The mechanism has read the credential at the first token, and the client decides when it sends the last one.
  if (step.identity.credential != nullptr && step.identity.credential->IsRevoked())
    return Reject(context, "The credential was changed or deleted during the authentication.", "");
  if (const Status fits = CheckPrincipalLength(step.identity.principal); !fits.ok())
    return Reject(context, std::string(Message(fits)), "");
  if (listener_.refused_users.contains(step.identity.principal.name))
    return Reject(context, "The name of the user is in dohle.sasl.refused.users.", "");
  kafka::Principal& principal = context.connection.principal;
  const kafka::Principal& proven = step.identity.principal;
  if (has_authenticated_ && proven.ToString() != principal.ToString()) {
    const std::string message =
        fmt::format("Cannot change principals during re-authentication from {}.{}: {}.{}", principal.type,
                    principal.name, proven.type, proven.name);
    return Reject(context, message, message);
  }
  if (context.connection.is_revoked && context.connection.is_revoked(proven)) {
    const std::string message = "Authentication failed, because the User of this principal was deleted.";
    return Reject(context, message, message);
  }
  // Requests in progress may be reading the name, which has not changed. A session that has once relied on a
  // token keeps the restrictions of a token.
  if (!has_authenticated_) {
    principal = proven;
    context.connection.authorizer = nullptr;  // Cached permissions would belong to the previous principal.
  }
  if (proven.token_authenticated) principal.token_authenticated = true;
  credential_ = std::move(step.identity.credential);

  absl::Duration lifetime = mechanism_->max_session_lifetime;
  if (const std::optional<int64_t> expiry_ms = step.identity.expiry_time_ms) {
    const absl::Duration remaining = absl::Milliseconds(*expiry_ms) - absl::Milliseconds(clock_.WallTimeMs());
    lifetime = std::clamp(remaining, absl::ZeroDuration(), lifetime);
  }
  const bool limited = lifetime != absl::InfiniteDuration();
  expires_at_ = limited ? clock_.Now() + lifetime : env::MonotonicTime::Max();

  const bool bare = state_ == State::kBareToken;
  (has_authenticated_ ? metrics_.successful_reauthentications : metrics_.successful_authentications)
      .Increment();
  if (!has_authenticated_ && (bare || context.api_version == 0))
    metrics_.successful_authentications_without_reauth.Increment();
  has_authenticated_ = true;
  state_ = State::kAuthenticated;
  return TokenResponse(context, bare, step.token, limited ? absl::ToInt64Milliseconds(lifetime) : 0);
}

SaslSession::Reply SaslSession::Reject(RequestContext& context, std::string_view reason,
                                       std::string client_message) {
  const bool bare = state_ == State::kBareToken;
  Fail(context, reason);
  if (bare) return std::nullopt;
  if (client_message.empty()) {
    client_message = fmt::format(
        "Authentication failed during {}authentication due to invalid credentials with SASL mechanism {}",
        has_authenticated_ ? "re-" : "", mechanism_->server->name());
  }
  kafka::SaslAuthenticateResponse response;
  response.error_code = kafka::ToCode(ErrorCode::kSaslAuthenticationFailed);
  response.error_message = kafka::Text(std::move(client_message));
  return EncodeResponse(context, ApiKey::kSaslAuthenticate, context.api_version, response);
}

SaslSession::Reply SaslSession::Fail(RequestContext& context, std::string_view reason) {
  log::LimitedWarning("sasl", "Failed to {}authenticate the connection from {} to listener {}{}{}. {}",
                      has_authenticated_ ? "re-" : "", context.connection.client_host,
                      context.connection.listener_name, mechanism_ == nullptr ? "" : " with ",
                      mechanism_ == nullptr ? std::string_view() : mechanism_->server->name(), reason);
  (has_authenticated_ ? metrics_.failed_reauthentications : metrics_.failed_authentications).Increment();
  state_ = State::kFailed;
  context.CloseConnection(CloseReason::kAuthenticationFailed);
  return std::nullopt;
}

}  // namespace dohle::server
