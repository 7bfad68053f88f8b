// The commands that change topics. Each waits briefly until the reachable brokers have applied its change.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

CommandSpec TopicCreateCommand();
CommandSpec TopicAlterCommand();
CommandSpec TopicDeleteCommand();
CommandSpec TopicTrimCommand();

}  // namespace dohle::cli
