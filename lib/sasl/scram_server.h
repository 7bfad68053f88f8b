// The server side of SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677, KIP-84), including logins with a
// delegation token (KIP-48).
//
// It differs from Apache Kafka in two ways. An unknown user gets a plausible salt, and fails only at the last
// message, as a wrong password does. The server also accepts the last message of librdkafka before 2.6.1,
// which repeats the client's nonce in front of the complete nonce. That form still contains and signs the
// server's nonce, so it cannot be replayed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "lib/kafka/scram.h"
#include "lib/sasl/mechanism.h"

namespace dohle::sasl {

struct ScramCredential {
  std::string salt;
  int32_t iterations = kafka::kMinScramIterations;
  kafka::ScramKeys keys;
};

// Returns the credential for a password. `iterations` must be positive. The call takes milliseconds, so it
// must not run on an event loop.
ScramCredential MakeScramCredential(kafka::ScramMechanism mechanism, std::string_view password,
                                    std::string salt, int32_t iterations = kafka::kMinScramIterations);

// A user or a delegation token.
struct ScramAccount {
  ScramCredential credential;
  Identity identity;  // The result of a successful login.
};

// Provides the accounts of a SCRAM server. Implementations must be thread-safe.
class ScramAccounts {
 public:
  virtual ~ScramAccounts() = default;
  // Returns the account of a user, or of the token with the id `name` if `is_token` is true. Returns nothing
  // if it does not exist. `name` is untrusted.
  virtual env::Task<std::optional<ScramAccount>> Find(kafka::ScramMechanism mechanism, std::string name,
                                                      bool is_token) = 0;
  // Returns false while accounts may be missing or outdated. A login that fails is then retriable.
  virtual bool is_complete() const = 0;
  // Returns the key from which the salts of unknown users are derived. It should be secret, and it must be
  // the same on all servers and after a restart, because a salt that changes would reveal an unknown user.
  virtual std::string_view decoy_key() const = 0;
};

// `accounts` must outlive the result.
std::unique_ptr<ServerMechanism> MakeScramServer(kafka::ScramMechanism mechanism, ScramAccounts& accounts);

}  // namespace dohle::sasl
