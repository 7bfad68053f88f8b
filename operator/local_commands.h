// get, describe, apply and delete on a local operator: what kubectl is elsewhere.
//
// `apply` and `delete` change the manifest directory, so they also work while no operator runs. `get` and
// `describe` ask the running operator. The functions must be called on the first executor.
#pragma once

#include <string>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "operator/command_line.h"

namespace dohle {

// Returns what is to be printed.
env::Task<StatusOr<std::string>> RunLocalCommand(env::Env* env, OperatorCommand command,
                                                 std::string directory, std::string data_directory);

// `helm test` and scripts: waits at most 30 s for what `command` asks; a line to print.
env::Task<StatusOr<std::string>> RunCheck(env::Env* env, OperatorCommand command);

}  // namespace dohle
