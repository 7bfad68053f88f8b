// The commands that change or delete the offsets of a group. Each shows its effect and asks first.
// group_commands.cc declares their arguments and flags.
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Status RunGroupReset(const Invocation& invocation, Session& session);
Status RunGroupExport(const Invocation& invocation, Session& session);
Status RunGroupImport(const Invocation& invocation, Session& session);
Status RunGroupDelete(const Invocation& invocation, Session& session);

}  // namespace dohle::cli
