// The commands of `dohle link`, which prepare, observe and end the copy from another cluster.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject LinkCommands();

}  // namespace dohle::cli
