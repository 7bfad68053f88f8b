// Limits how long a caller waits for a task.
//
//   const StatusOr<Response> response = co_await WithTimeout(absl::Seconds(1), SendRequest(server));
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/env/run_on.h"
#include "lib/env/task.h"

namespace dohle::env {

// Returns the result of `work`, or kDeadlineExceeded if it does not finish within `timeout`. A timeout does
// not cancel the task. It continues on the caller's executor and may still have its effects, so the objects
// that it uses must stay alive until it finishes. If the caller passes `result`, other code can end the wait
// early by setting it.
template <typename T>
Task<StatusOr<T>> WithTimeout(absl::Duration timeout, Task<StatusOr<T>> work,
                              std::shared_ptr<OneShot<StatusOr<T>>> result = nullptr) {
  if (result == nullptr) result = std::make_shared<OneShot<StatusOr<T>>>();
  Spawn(*Executor::Current(), Deliver(std::move(work), result));
  std::optional<StatusOr<T>> got = co_await result->WaitFor(timeout);
  if (got) co_return std::move(*got);
  co_return MakeStatus(StatusCode::kDeadlineExceeded, "timed out after {}", absl::FormatDuration(timeout));
}

}  // namespace dohle::env
