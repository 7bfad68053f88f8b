// Declares `dohle backup`, which inspects a backup and restores from it.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject BackupCommands();

}  // namespace dohle::cli
