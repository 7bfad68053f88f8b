// Implements the command `migrate check`, which prints its report to standard output.
#pragma once

#include "broker/command_line.h"
#include "broker/server/config/environment.h"
#include "lib/base/status.h"

namespace dohle {

// Returns whether the check has found no problem. Returns kInvalidArgument if an argument or the client's
// properties are invalid, and another error if the inspection fails. The function starts its own threads and
// blocks until they have ended, so call it on the main thread before any other thread exists.
StatusOr<bool> RunMigrateCheck(const CommandLine& line, const server::Environment& environment);

}  // namespace dohle
