// Creates the mechanism GSSAPI from the options of Java's Krb5LoginModule and the keys sasl.kerberos.*. The
// functions read no files. They return kInvalidArgument with a message that names the offending setting.
#pragma once

#include <memory>

#include "broker/server/authentication/mechanism_factory.h"

namespace dohle::server {

// Returns whether `name` is a Java class of GSSAPI whose behaviour Dohle has.
bool IsBuiltInKerberosClass(std::string_view name);

StatusOr<std::unique_ptr<sasl::ServerMechanism>> MakeGssapiServer(const SaslMechanismConfig& config,
                                                                  const MechanismDependencies& dependencies);
StatusOr<std::unique_ptr<sasl::ClientMechanism>> MakeGssapiClient(const SaslMechanismConfig& config,
                                                                  const MechanismDependencies& dependencies);

}  // namespace dohle::server
