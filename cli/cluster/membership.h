// Declares the commands that list and change the brokers and the voters of the metadata quorum (KIP-853).
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

std::vector<CommandSpec> MembershipCommands();

}  // namespace dohle::cli
