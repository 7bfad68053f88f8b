// Implements the command `backup plan` (docs/how-to/disaster-recovery.md).
#pragma once

#include <functional>
#include <string>

#include "broker/command_line.h"
#include "broker/server/config/broker_config.h"
#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/object_store/open.h"

namespace dohle {

// Selects and checks the point to which a new cluster with `config` would be restored, and prints the plan or the
// error as a backup::Response. It only reads the stores. With --listen, it serves that response together with the
// attachments until the process is terminated, and tries again after an error. The function blocks.
Status RunBackupPlan(const CommandLine& line, const server::LoadedConfig& config);

// Starts what `backup plan --listen` serves, for a simulation. Returns the function that stops it. That function and
// `config` must outlive the tasks of `env`.
StatusOr<std::function<env::Task<void>()>> ServeBackupPlan(env::Env& env, const std::string& address,
                                                           const server::LoadedConfig& config,
                                                           const object_store::Platform& platform);

}  // namespace dohle
