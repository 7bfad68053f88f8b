// Declares `dohle ui`, which serves a read-only web page about the cluster on the loopback interface.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject UiCommands();

}  // namespace dohle::cli
