// Brokers apply a change shortly after the controller has acknowledged it. A command waits for that, so that
// the next command or client sees the change on whichever broker it reaches.
#pragma once

#include <functional>

#include "cli/core/session.h"

namespace dohle::cli {

// Polls each broker until `shows_change` returns true or an error for it. Gives up silently after two seconds
// of polling, because the change has been committed anyway.
void AwaitOnBrokers(Session& session, const std::function<StatusOr<bool>(NodeId broker)>& shows_change);

}  // namespace dohle::cli
