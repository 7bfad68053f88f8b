// Declares `dohle cluster`, which inspects and changes the brokers, the quorum and the placement of replicas.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject ClusterCommands();

}  // namespace dohle::cli
