// Implements the command `recover-quorum` (docs/how-to/recover-quorum.md).
#pragma once

#include "broker/command_line.h"
#include "broker/server/config/broker_config.h"
#include "lib/base/status.h"

namespace dohle {

// Compares the running nodes, asks for confirmation, and lets the node with `config` rebuild the quorum. If the
// quorum was already recovered without that node, it prepares the node to join instead. The function blocks and
// uses the standard streams. Returns kFailedPrecondition if it refuses, and kCancelled if the user does.
Status RunRecoverQuorum(const CommandLine& line, const server::LoadedConfig& config);

}  // namespace dohle
