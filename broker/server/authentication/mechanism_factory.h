// Creates the SASL mechanisms that the configuration names. A new mechanism needs a branch in each of the
// first two functions, and its login module in broker/server/config/sasl_config.cc.
//
// The functions return kInvalidArgument if the configuration names a Java class whose behaviour Dohle does
// not have, because ignoring such a class could admit clients that it would refuse. The first two functions
// abort unless the mechanism is one that sasl_config.cc accepts.
#pragma once

#include <memory>
#include <optional>

#include "broker/server/config/sasl_config.h"
#include "lib/env/env.h"
#include "lib/kerberos/gssapi_server.h"
#include "lib/sasl/mechanism.h"
#include "lib/sasl/scram_client.h"
#include "lib/sasl/scram_server.h"

namespace dohle::server {

// The components that mechanisms use. They must outlive the mechanisms.
struct MechanismDependencies {
  env::Env& env;
  const EffectiveValues& values;
  sasl::ScramAccounts& accounts;
  kerberos::Acceptor& kerberos_acceptor;
};

StatusOr<std::unique_ptr<sasl::ServerMechanism>> MakeServerMechanism(
    const SaslMechanismConfig& config, const MechanismDependencies& dependencies);

// A login without a user name or a password causes only a warning, because a single broker never uses it.
StatusOr<std::unique_ptr<sasl::ClientMechanism>> MakeClientMechanism(
    const SaslMechanismConfig& config, const MechanismDependencies& dependencies);

// Returns whether `name` is a Java class whose behaviour Dohle has for at least one mechanism.
bool IsBuiltInSaslClass(std::string_view name);

// Returns the login in `config` if its mechanism is SCRAM, and if it has a user name and a password.
std::optional<sasl::ScramLogin> ScramLoginOf(const SaslMechanismConfig& config);

}  // namespace dohle::server
