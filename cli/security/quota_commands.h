// Declares `dohle quota`, which manages the quotas of users, client ids and addresses (KIP-546).
#pragma once

#include "cli/core/command_spec.h"

namespace dohle::cli {

Subject QuotaCommands();

}  // namespace dohle::cli
