// Declares `dohle group`, which inspects consumer groups and changes their offsets.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject GroupCommands();

}  // namespace dohle::cli
