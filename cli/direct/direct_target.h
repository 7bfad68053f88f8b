// Reaches a cluster through its bootstrap addresses, with the security settings of a Java client's properties.
#pragma once

#include <memory>

#include "broker/server/config/environment.h"
#include "broker/server/config/properties.h"
#include "cli/core/command_spec.h"
#include "cli/core/target.h"
#include "cli/core/terminal.h"
#include "lib/env/env.h"

namespace dohle::cli {

// Returns the properties in the file of --command-config or DOHLE_COMMAND_CONFIG, overridden by -X. The result
// always has bootstrap.servers, which comes from the first of --bootstrap-server, the properties,
// DOHLE_BOOTSTRAP_SERVER and localhost:9092. All errors are kInvalidArgument.
StatusOr<server::ConfigMap> ClientProperties(const Invocation& invocation, Terminal& terminal);

// The references must outlive the target. The config providers of the properties read `variables`.
std::unique_ptr<Target> MakeDirectTarget(const Invocation& invocation, env::Env& env, Terminal& terminal,
                                         server::Environment variables);

}  // namespace dohle::cli
