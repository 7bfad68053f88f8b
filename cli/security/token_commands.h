// Declares `dohle user token`, which manages delegation tokens (KIP-48). The commands identify a token by its
// id, so that its HMAC appears neither in their arguments nor in their output.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> TokenCommands();

}  // namespace dohle::cli
