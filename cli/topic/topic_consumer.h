// The command `topic consume`. It joins no group, and holds at most one Fetch response of a limited size for
// each broker. It closes the client of its session when it ends.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

CommandSpec TopicConsumeCommand();

}  // namespace dohle::cli
