// The client of the SASL mechanism OAUTHBEARER (RFC 7628, KIP-768).
//
// All connections share one token, which must be a JWT. The client replaces it after three quarters of its
// lifetime, and when a server has refused it. It reads a token file at least every five seconds.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "lib/env/env.h"
#include "lib/oauth/refresher.h"
#include "lib/oauth/source.h"
#include "lib/sasl/mechanism.h"

namespace dohle::oauth {

struct BearerClientOptions {
  // A file that holds the token, or a token endpoint for the client credentials grant (RFC 6749, section 4.4).
  std::optional<Source> source;
  std::string client_id;
  std::string client_secret;
  std::string scope;  // May be empty.
  // Without a source, the client makes unsigned tokens for this subject. If it is empty too, logins fail.
  std::string unsigned_subject;
  Backoff backoff = kDefaultLoadBackoff;
};

// `env` must outlive the mechanism. Start() does not wait for the first token. While there is no valid token,
// an exchange returns kUnavailable.
std::unique_ptr<sasl::ClientMechanism> MakeBearerClient(env::Env& env, BearerClientOptions options);

}  // namespace dohle::oauth
