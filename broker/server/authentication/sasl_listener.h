// The mechanisms and limits of one SASL listener. Only the mechanisms change after the start, so the struct may
// be used on any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/metadata/publisher.h"
#include "broker/server/network/authenticator.h"
#include "broker/server/network/limits.h"
#include "lib/sasl/mechanism.h"

namespace dohle::server {

struct SaslListener final : ListenerAuthentication {
  struct EnabledMechanism {
    std::shared_ptr<sasl::ServerMechanism> server;
    absl::Duration max_session_lifetime = absl::InfiniteDuration();  // connections.max.reauth.ms
  };

  // Returns a new SaslSession.
  std::unique_ptr<Authenticator> NewAuthenticator(const env::Clock& clock,
                                                  const ListenerMetrics& metrics) override;

  metadata::Published<std::vector<EnabledMechanism>> mechanisms;  // Each handshake reads the current list.
  size_t max_request_bytes = kMaxUnauthenticatedRequestBytes;     // The limit during an authentication.
  absl::Duration failure_delay;                                   // connection.failed.authentication.delay.ms
  std::set<std::string> refused_users;                            // dohle.sasl.refused.users
};

}  // namespace dohle::server
