// Lists the commands of `dohle`.
#pragma once

#include <vector>

#include "cli/core/command_spec.h"

namespace dohle::cli {

// Returns the subjects in the order in which the help shows them.
std::vector<Subject> AllSubjects();

}  // namespace dohle::cli
