// Serves large requests on the background executor, which has no connections of its own.
//
// A handler can divide its loops into time slices, but not the growth of a hash table or the destruction of a
// vector. With 100,000 entries, such a step takes tens of milliseconds. On the background executor it delays
// only other large requests.
#pragma once

#include <optional>
#include <string_view>

#include "broker/server/network/dispatcher.h"
#include "broker/server/network/memory_account.h"
#include "broker/server/network/request_context.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"

namespace dohle::server {

// Returns whether the request in `frame` should be served in the background. Produce, Fetch, ShareFetch,
// JoinGroup, SyncGroup and the requests that keep the cluster alive stay on the executor of their connection. They are
// large in ordinary traffic too, or they control the state of their connection while they wait.
bool BelongsInBackground(std::string_view frame);

// Does the same as dispatcher.Dispatch(context, context.frame()), but runs the handler on `background`. The
// task must be awaited on the executor of the connection, and the arguments must outlive it. The handler gets
// a context of its own, which passes AllowNext() on to `context` and memory charges on to `memory`, the
// account of the connection. The handler sees a copy of the ConnectionInfo, so its changes to that are
// lost, and it does not notice if the connection closes.
env::Task<std::optional<kafka::EncodedMessage>> DispatchInBackground(env::Executor& background,
                                                                     const Dispatcher& dispatcher,
                                                                     RequestContext& context,
                                                                     MemoryAccount& memory);

}  // namespace dohle::server
