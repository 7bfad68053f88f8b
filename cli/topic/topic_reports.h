// The commands that show topics without changing them.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

CommandSpec TopicListCommand();
CommandSpec TopicDescribeCommand();

}  // namespace dohle::cli
