// The server of the SASL mechanism OAUTHBEARER (RFC 7628, KIP-255, KIP-768).
//
// The server keeps the last key set that it could read. A login with an unknown key waits until the keys have
// been fetched again, and its connection is closed if that fails. Clients can cause at most one fetch in five
// seconds. Each server validates one token at a time, so forged tokens occupy at most one thread of the
// blocking pool for each listener.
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
  Backoff backoff = kDefaultLoadBackoff;
};

// `env` must outlive the mechanism. Its Start() fails if the keys are in a file that is not usable. It does
// not wait for a server, so that an outage of the identity provider does not prevent a start.
std::unique_ptr<sasl::ServerMechanism> MakeBearerServer(env::Env& env, BearerServerOptions options);

}  // namespace dohle::oauth
