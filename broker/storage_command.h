// Implements the commands `storage format`, `storage info` and `storage forget-directory`, which print their
// results to standard output. The functions block on the disk.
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
// Makes the broker stop waiting for the log directory `path`, which is no longer in log.dirs. Returns
// kFailedPrecondition if the broker is running or does not wait for that directory.
Status RunStorageForgetDirectory(env::Env& env, const std::string& path, const server::BrokerConfig& config);

}  // namespace dohle
