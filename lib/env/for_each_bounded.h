// ForEachBounded(n, limit, work) runs work(0) to work(n - 1) with at most `limit` of them in progress at a
// time, and returns when all have finished.
//
//   co_await env::ForEachBounded(topics.size(), 16, [&](size_t i) { return WriteStatus(topics[i]); });
//
// `work` returns a Task<void>. As in the example, it should call a coroutine instead of being one, because a
// lambda that is a coroutine must not capture anything (see task.h). All tasks run on the caller's executor.
#pragma once

#include <cstddef>

#include "absl/functional/any_invocable.h"
#include "lib/env/task.h"

namespace dohle::env {

// Starts the tasks in order, and in time slices (time_slice.h). `limit` must be positive.
Task<void> ForEachBounded(size_t count, size_t limit, absl::AnyInvocable<Task<void>(size_t)> work);

}  // namespace dohle::env
