// Declares `dohle user`, which manages SCRAM credentials (KIP-554) and delegation tokens.
#pragma once

#include <string>

#include "cli/core/command_spec.h"
#include "lib/kafka/scram.h"

namespace dohle::cli {

Subject UserCommands();

// Sets one password of `user` with the same checks as `user set-password`, and prints nothing. `iterations` must be
// within the limits of lib/kafka/scram.h.
Status SetScramPassword(Session& session, const std::string& user, kafka::ScramMechanism mechanism,
                        const std::string& password, int32_t iterations);

}  // namespace dohle::cli
