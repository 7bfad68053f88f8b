// SaslSession is the state machine that authenticates one connection (KIP-43, KIP-152), and that
// re-authenticates it when the client asks for that (KIP-368). Its responses are those of Apache Kafka.
//
// A client may send ApiVersions once, and then sends SaslHandshake. After version 0 of the handshake, the
// tokens follow as bare frames. After version 1, each token is a SaslAuthenticate request. A failure closes
// the connection, after a delay that slows down the guessing of passwords.
//
// A session with a limited lifetime ends at the first request after that time, unless the request is a new
// handshake. The client must then use the same mechanism and principal as before.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/server/authentication/sasl_listener.h"
#include "broker/server/network/authenticator.h"
#include "lib/sasl/mechanism.h"

namespace dohle::server {

class SaslSession final : public Authenticator {
 public:
  // All arguments must outlive this object.
  SaslSession(const SaslListener& listener, const env::Clock& clock, const ListenerMetrics& metrics)
      : listener_(listener), clock_(clock), metrics_(metrics), began_at_(clock.Now()) {}

  bool Intercepts(const RequestContext& context) const override;
  env::Task<std::optional<kafka::EncodedMessage>> Serve(RequestContext& context,
                                                        const Dispatcher& dispatcher) override;
  std::optional<FrameLimit> frame_limit() const override;
  std::optional<CloseReason> CheckSession(const ConnectionInfo& connection) override;

 private:
  enum class State {
    kVersionsOrHandshake,
    kHandshake,
    kBareToken,
    kAuthenticateRequest,
    kChangedMechanism,  // A re-authentication has named another mechanism, and fails at the next frame.
    kAuthenticated,
    kFailed,
  };
  using Reply = std::optional<kafka::EncodedMessage>;

  bool StartsReauthentication(const RequestContext& context) const;
  env::Task<Reply> ServeRequest(RequestContext& context, const Dispatcher& dispatcher);
  env::Task<Reply> ServeApiVersions(RequestContext& context, const Dispatcher& dispatcher);
  Reply ServeHandshake(RequestContext& context, std::string_view body);
  env::Task<Reply> ServeToken(RequestContext& context, std::string_view token);
  // Returns the response to the last token, or the failure if the principal or the credential has changed.
  Reply Complete(RequestContext& context, sasl::ServerStep step);
  // Fails the authentication, and returns the error response for the client.
  Reply Reject(RequestContext& context, std::string_view reason, std::string client_message);
  // Logs and counts a failure, and marks the connection for closing. Always returns nothing.
  Reply Fail(RequestContext& context, std::string_view reason);

  const SaslListener& listener_;
  const env::Clock& clock_;
  const ListenerMetrics& metrics_;
  State state_ = State::kVersionsOrHandshake;
  bool has_authenticated_ = false;     // If true, any further authentication is a re-authentication.
  int requests_ = 0;                   // The number of frames in the current authentication.
  const env::MonotonicTime began_at_;  // The time at which the connection was admitted.
  env::MonotonicTime earliest_reauthentication_;
  env::MonotonicTime expires_at_ = env::MonotonicTime::Max();
  std::shared_ptr<const SaslListener::EnabledMechanism> mechanism_;  // It must outlive `exchange_`.
  std::unique_ptr<sasl::ServerExchange> exchange_;
  std::unique_ptr<const sasl::SessionCredential> credential_;
};

}  // namespace dohle::server
