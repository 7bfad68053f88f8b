// Declares the commands that show and edit resources, such as `dohle get`. In local mode, they replace kubectl.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject ResourceCommands();

}  // namespace dohle::cli
