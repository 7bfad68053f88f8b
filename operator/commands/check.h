// Implements `dohle-operator check`, with which `helm test` and scripts wait for an operator or a cluster.
#pragma once

#include <string>

#include "lib/env/env.h"
#include "lib/env/task.h"
#include "operator/commands/command_line.h"

namespace dohle {

// Polls until /readyz succeeds at `command.check_ready`. If that field is empty, polls until any server in
// `command.check_bootstrap` reports a leader for every partition of `command.check_topics`. No attempt starts
// after 30 seconds. Returns a line to print, or the last error. A malformed address or an unusable
// credential is kInvalidArgument. The
// task must run on the first executor, and `env` must outlive it.
env::Task<StatusOr<std::string>> RunCheck(env::Env* env, OperatorCommand command);

}  // namespace dohle
