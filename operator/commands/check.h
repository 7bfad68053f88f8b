// Implements `dohle-operator check`, with which `helm test` and scripts wait for an operator or a cluster.
#pragma once

#include <string>

#include "lib/env/env.h"
#include "lib/env/task.h"
#include "operator/commands/command_line.h"

namespace dohle {

// Polls for up to 30 seconds until the condition that `command` requests holds. Returns a line to print, or
// the last error. The task must run on the first executor.
env::Task<StatusOr<std::string>> RunCheck(env::Env* env, OperatorCommand command);

}  // namespace dohle
