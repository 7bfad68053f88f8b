// Declares the commands that operate a Cluster through the API server, such as `kubectl dohle status`. They never
// connect to a broker.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject PluginCommands();

}  // namespace dohle::cli
