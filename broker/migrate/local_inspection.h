// Inspects the files of the node on which the check runs. It only reads them, so Apache Kafka can keep running.
#pragma once

#include <functional>

#include "broker/migrate/inventory.h"
#include "broker/server/config/config_sources.h"
#include "lib/env/env.h"

namespace dohle::migrate {

// Returns the reason if a node with this configuration would not start or would not be reachable.
using StartupCheck = std::function<Status(const server::LoadedConfig&)>;

// Loads the configuration as a starting Dohle node would, passes it to `check_startup`, and looks for
// old record formats in the log directories. Mistakes in the configuration are a part of the result. Returns
// an error only if a log directory cannot be read. The function blocks, so an event loop must not call it.
StatusOr<LocalNode> InspectLocalNode(env::Env& env, const server::ConfigSources& sources,
                                     const StartupCheck& check_startup);

}  // namespace dohle::migrate
