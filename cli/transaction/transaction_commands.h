// Declares `dohle transaction`, which inspects and ends transactions (KIP-664).
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject TransactionCommands();

}  // namespace dohle::cli
