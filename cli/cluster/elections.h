// Declares the command that elects the leaders of partitions (KIP-460).
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> ElectionCommands();

}  // namespace dohle::cli
