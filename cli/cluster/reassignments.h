// Declares the commands that move replicas between brokers and show their progress (KIP-455).
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> ReassignmentCommands();

}  // namespace dohle::cli
