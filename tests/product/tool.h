// Runs the real commands of `kubectl dohle` in the simulated product.
#pragma once

#include <string>
#include <vector>

#include "tests/product/sandbox.h"

namespace dohle::product {

// Runs a command on `machine`, which must be down, and is down again afterwards. `words` excludes the program. The
// command has the credentials of the nodes. The Cluster is "main" unless the command names another one.
CommandResult RunTool(const Surroundings& surroundings, env::SimNode& machine,
                      std::vector<std::string> words);

}  // namespace dohle::product
