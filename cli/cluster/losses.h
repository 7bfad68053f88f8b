// Declares `cluster losses` and `cluster acknowledge-loss`.
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> LossCommands();

}  // namespace dohle::cli
