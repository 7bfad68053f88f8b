// Writes the configuration with which a new cluster restores a point. The functions are pure. `invocation`
// has the flags of `dohle backup restore --url`.
#pragma once

#include <string>

#include "cli/core/command_spec.h"
#include "lib/backup/messages.h"

namespace dohle::cli {

// Returns the lines to add to the properties of every new node.
std::string RestoreProperties(const Invocation& invocation, const backup::Plan& plan, int64_t brokers);
// Returns the YAML of a Cluster.
std::string RestoreManifest(const Invocation& invocation, const backup::Plan& plan, int64_t brokers);

}  // namespace dohle::cli
