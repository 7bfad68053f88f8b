// Keeps a client's connection authenticated beyond the lifetime of its SASL session (KIP-368).
//
// When most of the lifetime has passed, the connection holds back the next request until the responses to all
// earlier requests have been read. It then logs in again, and continues. The user of the connection only sees
// a write that blocks for a while. An idle connection does nothing, because a server accepts a new login even
// after the session has expired. If the login fails, the connection is closed.
//
// The connection counts the frames in both directions. Every request must therefore have a response, which
// excludes Produce with acks=0, and responses must be read while a write is blocked. BrokerConnection meets
// both conditions. TrySend() is not supported.
#pragma once

#include <memory>

#include "absl/time/time.h"
#include "lib/env/transport.h"
#include "lib/sasl/login.h"

namespace dohle::sasl {

// Wraps `connection`, which has just logged in with `options` and has received the session's `lifetime`. The
// mechanism must outlive the executor's tasks, because a login in progress may outlive the result.
std::unique_ptr<env::Connection> KeepAuthenticated(std::unique_ptr<env::Connection> connection,
                                                   LoginOptions options, absl::Duration lifetime);

}  // namespace dohle::sasl
