// Implements the commands `storage format` and `storage info`, which print their results to standard output.
// Both functions block on the disk.
#pragma once

#include <string>

#include "broker/command_line.h"
#include "broker/server/config/broker_config.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle {

// Formats the node's directories. `host_name` replaces an empty host in the controller listeners. Returns
// kInvalidArgument if the release version is unknown, or if the initial voters are malformed or are required
// but missing. The other errors are those of metadata::FormatStorage().
Status RunStorageFormat(env::Env& env, const CommandLine& line, const server::BrokerConfig& config,
                        const std::string& host_name);
// Prints how the directories are formatted. Returns kFailedPrecondition if it finds a problem.
Status RunStorageInfo(env::Env& env, const server::BrokerConfig& config);

}  // namespace dohle
