// Creates topics on first use. This applies to internal topics, and to all topics if
// auto.create.topics.enable is set.
#pragma once

#include <string>
#include <vector>

#include "broker/server/config/broker_config.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/envelope.h"
#include "lib/env/task.h"

namespace dohle::server {

// Creates the topics. If the active controller does not respond promptly, the function returns and the creation
// continues in the background (see ControllerChannel::RunForDataPath()). The function uses num.partitions and
// default.replication.factor from `startup_config` only if they are set there. Otherwise the controller's
// defaults apply. __consumer_offsets and __transaction_state have their own settings. The function does not
// check auto.create.topics.enable, so the caller must do that.
//
// If `client` is not null, a controller on another node authorizes the creation for that client, and otherwise
// for this broker. The local controller checks nothing, so the caller must authorize the client too.
//
// The caller finds out from the metadata which topics exist afterwards. If the active controller is another
// node, a new topic may reach this node's metadata only after the function has returned. The function logs
// the reason for the first topic that the controller rejects. It logs nothing if the call itself fails, for
// example because no controller became active within five seconds.
//
// One call creates a limited number of partitions, but it always attempts the first topic. A later call can
// create the topics that it leaves out. `client` must outlive the task, and the other references
// must stay valid until the node has stopped.
env::Task<void> CreateTopicsAutomatically(const LoadedConfig& startup_config, ControllerChannel& controller,
                                          std::vector<std::string> names,
                                          const OriginalClient* client = nullptr);

}  // namespace dohle::server
