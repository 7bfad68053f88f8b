// A profile is a named file with the properties of a Java client, in dohle/profiles below $XDG_CONFIG_HOME or
// ~/.config. The file `current` in that directory names the profile that `profile use` has selected. The process
// must have called CreateFilesPrivately(), because the properties may contain passwords.
#pragma once

#include "cli/core/command_spec.h"
#include "cli/core/parser.h"
#include "cli/core/terminal.h"

namespace dohle::cli {

Subject ProfileCommands();

// Passes the file of the applicable profile to the command as --command-config. That is the profile of --profile. If
// no flag and no other variable selects a cluster, it is the one of $DOHLE_PROFILE or else of `profile use`. The name
// "none" selects no profile. A command for the operator uses no profile, and warns if one is selected.
// `line` must have a command.
Status ApplyProfile(CommandLine& line, Terminal& terminal);

}  // namespace dohle::cli
