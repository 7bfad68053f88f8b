// Declares `dohle log`, which decodes and verifies a broker's files without a running broker.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject LogCommands();

}  // namespace dohle::cli
