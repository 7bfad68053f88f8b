// Declares `dohle user`, which manages SCRAM credentials (KIP-554) and delegation tokens.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject UserCommands();

}  // namespace dohle::cli
