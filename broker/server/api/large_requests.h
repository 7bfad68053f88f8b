// Moves the decoding of a large request and the encoding of a large response to a worker thread, so that the
// event loop can serve other connections in the meantime.
#pragma once

#include <cstddef>

#include "absl/functional/function_ref.h"
#include "broker/server/network/request_context.h"
#include "lib/env/task.h"

namespace dohle::server {

// A request of this size can have so many elements that decoding it takes about a millisecond.
inline constexpr size_t kMinLargeRequestBytes = size_t{32} << 10;
// A response counts as large if its handler has charged this much memory, however small the request was.
inline constexpr size_t kMinLargeResponseBytes = size_t{512} << 10;

// Runs `step` on a worker thread, and returns when it has ended. Client addresses take turns on the workers.
// The caller must not be in a lane, and `step` must not use the connection's memory account, which belongs to
// the event loop.
env::Task<void> RunOnWorker(RequestContext& context, absl::FunctionRef<void()> step);

}  // namespace dohle::server
