// Implements the command `backup plan` (docs/how-to/disaster-recovery.md).
#pragma once

#include "broker/command_line.h"
#include "broker/server/config/broker_config.h"
#include "lib/base/status.h"

namespace dohle {

// Selects and checks the point to which a new cluster with `config` would be restored, and prints the plan or the
// error as a backup::Response. It only reads the stores. With --listen, it serves that response together with the
// attachments until the process is terminated, and tries again after an error. The function blocks.
Status RunBackupPlan(const CommandLine& line, const server::LoadedConfig& config);

}  // namespace dohle
