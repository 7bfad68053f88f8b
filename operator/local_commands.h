// Implements the commands get, describe, apply and delete, which replace kubectl in local mode, and the
// command check.
//
// `apply` and `delete` change the manifest directory, so they also work while no operator runs. `get` and
// `describe` query the running operator. The functions must be called on the first executor.
#pragma once

#include <string>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "operator/command_line.h"

namespace dohle {

// Executes `command` and returns the text to print. `directory` contains the manifests, and `data_directory`
// contains the operator's state.
env::Task<StatusOr<std::string>> RunLocalCommand(env::Env* env, OperatorCommand command,
                                                 std::string directory, std::string data_directory);

// Implements `check` for `helm test` and scripts. Polls for up to 30 s until the requested condition holds.
// Returns a line to print, or the last error.
env::Task<StatusOr<std::string>> RunCheck(env::Env* env, OperatorCommand command);

}  // namespace dohle
