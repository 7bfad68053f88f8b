// Handles a temporary lack of threads, descriptors or memory where the caller cannot report an error. Another process
// can use up such a resource at any time, so its lack is no reason to abort (architecture, decision 12).
//
// The functions are thread-safe.
#pragma once

#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"

namespace dohle::env {

// An operation that has failed for lack of a resource is repeated at this interval.
inline constexpr absl::Duration kShortageRetryInterval = absl::Milliseconds(20);
// A thread that has been blocked by a shortage for this long ends the process with exit code 1, so that its supervisor
// starts a new one. The limit is then probably too low, or this process holds the resource itself.
inline constexpr absl::Duration kMaxShortage = absl::Minutes(1);

inline constexpr std::string_view kThreadLimitAdvice =
    "Raise the limit of processes (ulimit -u, or podPidsLimit on Kubernetes).";

// Calls `attempt` until it returns true, and blocks in between. `what` completes the sentence "Cannot ...", and `advice`
// is a sentence. Both are written to standard error once. The function allocates no memory.
void AwaitResource(std::string_view what, std::string_view advice, absl::FunctionRef<bool()> attempt);

// Makes `operator new` wait in the same way instead of aborting, in the whole process.
void WaitWhenMemoryIsShort();

}  // namespace dohle::env
