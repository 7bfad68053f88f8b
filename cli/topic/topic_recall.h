// The command that brings tiered topics back to the brokers' disks. It keeps its state in the settings of the
// topics, so a second run continues where an interrupted one has stopped.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

CommandSpec TopicRecallCommand();

}  // namespace dohle::cli
