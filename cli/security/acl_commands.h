// Declares `dohle acl`, which lists, creates and deletes ACLs (KIP-140).
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject AclCommands();

}  // namespace dohle::cli
