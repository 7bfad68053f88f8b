// Declares `cluster health`.
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> HealthCommands();

}  // namespace dohle::cli
