// Formats empty log directories at startup, so that `storage format` is unnecessary in two cases. A
// standalone node creates a new cluster. A node that has dohle.cluster.id, which the operator sets, formats
// its directories for that cluster.
//
// dohle.initial.controllers works like `--initial-controllers`. The nodes that it lists form a dynamic quorum
// (KIP-853). Other nodes start without a voter set, and find the quorum through
// controller.quorum.bootstrap.servers. The setting only takes effect while no directory is formatted. A voter
// that has lost its disk is formatted in the same way, but it does not vote before it has fetched the metadata log
// again (see broker/metadata/quorum/log_repair.h).
#pragma once

#include <string>
#include <vector>

#include "broker/server/config/broker_config.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle {

// Returns whether this node is the whole metadata quorum, which means that it is a controller and its
// configuration names no other voter or bootstrap server.
bool IsQuorumOfOne(const server::BrokerConfig& config, const std::string& host_name);

// Returns the advertised controller listeners of this node, with an empty host replaced by `host_name`.
// Returns a placeholder for a controller without such listeners, and an empty list if the node is not a
// controller.
std::vector<server::ListenerConfig> ControllerEndpoints(const server::BrokerConfig& config,
                                                        const std::string& host_name);

// Formats the node's unformatted directories. If all of them are unformatted, it uses dohle.cluster.id, or a
// new cluster id if the node is standalone. dohle.release.version selects the initial metadata.version. With
// dohle.cluster.id, it also formats new directories if the others already have that id.
//
// Does nothing if all directories are formatted, unless dohle.cluster.id.enforced is set
// (enforced_identity.h). Returns kFailedPrecondition if the directories may not be formatted automatically.
// A new cluster gets the `scram_users`, whose syntax scram_users.h describes. This function blocks.
Status FormatNewDirectories(env::Env& env, const server::LoadedConfig& loaded, const std::string& host_name,
                            const std::vector<std::string>& scram_users = {});

}  // namespace dohle
