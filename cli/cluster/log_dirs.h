// Declares the commands that list log directories and move replicas between them (KIP-113).
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> LogDirCommands();

}  // namespace dohle::cli
