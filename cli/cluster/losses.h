// Declares `cluster losses` and `cluster acknowledge-loss`.
#pragma once

#include <vector>

#include "cli/core/command_spec.h"
#include "cli/core/session.h"
#include "lib/kafka/loss.h"

namespace dohle::cli {

// Returns all losses, including the acknowledged ones. It blocks, and retries until the session's timeout.
StatusOr<std::vector<kafka::Loss>> ReadLosses(Session& session);

std::vector<CommandSpec> LossCommands();

}  // namespace dohle::cli
