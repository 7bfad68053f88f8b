// The server of the SASL mechanism OAUTHBEARER (RFC 7628, KIP-255, KIP-768).
//
// It keeps the last key set that it could read. A token with an unknown key waits for a new fetch, of which
// clients can cause one in five seconds. If that fetch fails, the connection is closed. Tokens are
// validated on the blocking pool, one at a time, so that forged ones cannot occupy all of its threads.
#pragma once

#include <memory>

#include "lib/env/env.h"
#include "lib/oauth/jwt.h"
#include "lib/oauth/refresher.h"
#include "lib/oauth/source.h"
#include "lib/sasl/mechanism.h"

namespace dohle::oauth {

struct BearerServerOptions {
  TokenRules rules;
  Source keys;  // Not used for unsigned tokens.
  absl::Duration refresh_interval = absl::Hours(1);
  RetryBackoff backoff;
};

// `env` must outlive the mechanism. Its Start() fails if the keys are in a file that is not usable. It does
// not wait for a server, so that an outage of the identity provider does not prevent a start.
std::unique_ptr<sasl::ServerMechanism> MakeBearerServer(env::Env& env, BearerServerOptions options);

}  // namespace dohle::oauth
