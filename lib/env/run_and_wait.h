// RunAndWait(executor, task) runs a task on `executor` and blocks the calling thread until the result is
// available. It is meant for main() and for tests, and must not be called on the thread of an executor.
#pragma once

#include <future>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"

namespace dohle::env {

template <typename T>
T RunAndWait(Executor& executor, Task<T> task) {
  DOHLE_CHECK(Executor::Current() == nullptr);  // An executor that waits for itself would deadlock.
  std::promise<T> done;
  bool ended = false;
  const auto run = [](Task<T> inner, std::promise<T>* out, bool* flag) -> Task<void> {
    T value = co_await std::move(inner);
    *flag = true;
    out->set_value(std::move(value));
  };
  Spawn(executor, run(std::move(task), &done, &ended));
  executor.AdvanceUntil(ended);
  return done.get_future().get();
}

inline void RunAndWait(Executor& executor, Task<void> task) {
  const auto run = [](Task<void> inner) -> Task<bool> {
    co_await std::move(inner);
    co_return true;
  };
  RunAndWait(executor, run(std::move(task)));
}

}  // namespace dohle::env
