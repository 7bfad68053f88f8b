// Declares `dohle doctor`, which finds the first reason why a client cannot use a cluster.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject DoctorCommands();

}  // namespace dohle::cli
