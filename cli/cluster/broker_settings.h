// Declares the commands for the dynamic settings, the log levels and the feature levels of the brokers.
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> BrokerSettingCommands();

}  // namespace dohle::cli
