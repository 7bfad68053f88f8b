// The client side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677, KIP-84).
#pragma once

#include <memory>
#include <string>

#include "lib/env/blocking_pool.h"
#include "lib/kafka/scram.h"
#include "lib/sasl/mechanism.h"

namespace dohle::sasl {

struct ScramLogin {
  kafka::ScramMechanism mechanism = kafka::ScramMechanism::kSha512;
  std::string user;
  std::string password;
  // If true, `user` is the id of a delegation token, and `password` is its HMAC in base64 (KIP-48).
  bool is_token = false;
};

// The client salts the password on `threads`, which must outlive the result. It remembers the last result, so
// further connections to a cluster cost only microseconds.
std::unique_ptr<ClientMechanism> MakeScramClient(ScramLogin login, env::BlockingPool& threads);

}  // namespace dohle::sasl
