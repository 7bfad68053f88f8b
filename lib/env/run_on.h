// Runs a task on the executor that owns the state which it uses.
//
//   const Status fenced = co_await RunOn(*env.executors.front(), Fence(broker));
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::env {

// Runs `work` and passes its value to `result`.
template <typename T>
Task<void> Deliver(Task<T> work, std::shared_ptr<OneShot<T>> result) {
  T value = co_await std::move(work);
  result->Set(std::move(value));
}

// Runs `work` on `executor`, and resumes the caller on its own executor with the result. The parameters of
// `work` may be destroyed after the caller has resumed.
template <typename T>
Task<T> RunOn(Executor& executor, Task<T> work) {
  const auto result = std::make_shared<OneShot<T>>();
  Spawn(executor, Deliver(std::move(work), result));
  std::optional<T> value = co_await result->WaitForever();
  co_return *std::move(value);
}

// Calls `function` on `executor`, and resumes the caller afterwards.
Task<void> CallOn(Executor& executor, absl::AnyInvocable<void()> function);

}  // namespace dohle::env
