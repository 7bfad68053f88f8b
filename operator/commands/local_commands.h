// Implements the commands get, describe, apply and delete, which replace kubectl in local mode.
//
// `apply` and `delete` change the manifest directory, so they also work while no operator runs. `get` and
// `describe` query the running operator. The function must be called on the first executor.
#pragma once

#include <string>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "operator/commands/command_line.h"

namespace dohle {

// Executes `command` and returns the text to print. `directory` contains the manifests, and `data_directory`
// contains the operator's state. `get` and `describe` return kUnavailable if no operator responds. `apply`
// returns kInvalidArgument for an invalid manifest, and kFailedPrecondition if it would replace a file that
// describes other resources. `env` must outlive the task.
env::Task<StatusOr<std::string>> RunLocalCommand(env::Env* env, OperatorCommand command,
                                                 std::string directory, std::string data_directory);

}  // namespace dohle
