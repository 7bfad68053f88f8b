// Creates the server and the client of OAUTHBEARER from the configuration of a listener.
//
// The functions return kInvalidArgument with a message for the administrator. `env` must outlive the result.
#pragma once

#include <memory>

#include "broker/server/config/sasl_config.h"
#include "lib/env/env.h"
#include "lib/sasl/mechanism.h"

namespace dohle::server {

// Returns whether `name` is a Java class of OAUTHBEARER whose behaviour Dohle has.
bool IsBuiltInOauthClass(std::string_view name);

// The configuration must name a key set, or else explicitly name Apache Kafka's validator of unsigned tokens.
StatusOr<std::unique_ptr<sasl::ServerMechanism>> MakeOauthServer(const SaslMechanismConfig& config,
                                                                 env::Env& env);

// A login without a source of tokens causes only a warning, because a single broker never uses it.
StatusOr<std::unique_ptr<sasl::ClientMechanism>> MakeOauthClient(const SaslMechanismConfig& config,
                                                                 env::Env& env);

}  // namespace dohle::server
