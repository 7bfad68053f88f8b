// Implements the commands `storage format` and `storage info`, which print their results to standard output.
#pragma once

#include <string>

#include "broker/command_line.h"
#include "broker/server/config/broker_config.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle {

// Formats the node's directories. `host_name` replaces an empty host in the controller listeners.
Status RunStorageFormat(env::Env& env, const CommandLine& line, const server::BrokerConfig& config,
                        const std::string& host_name);
// Prints how the directories are formatted. Returns kFailedPrecondition if it finds a problem.
Status RunStorageInfo(env::Env& env, const server::BrokerConfig& config);

}  // namespace dohle
