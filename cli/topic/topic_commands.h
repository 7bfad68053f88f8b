// The subject `topic`, whose commands manage topics and read and write their records.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject TopicCommands();

}  // namespace dohle::cli
