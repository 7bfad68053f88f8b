// `co_await Sleep(duration)` suspends the calling coroutine and resumes it on the same executor after
// `duration`. The sleep cannot be interrupted. Use StopSignal if it must be.
#pragma once

#include <coroutine>

#include "lib/env/executor.h"
#include "lib/env/task.h"

namespace dohle::env {

class Sleep {
 public:
  explicit Sleep(absl::Duration duration) : duration_(duration) {}
  bool await_ready() const noexcept { return false; }
  template <typename Promise>
  void await_suspend(std::coroutine_handle<Promise> caller) {
    caller.promise().context->executor->RunAfter(duration_, [caller] { caller.resume(); });
  }
  void await_resume() const noexcept {}

 private:
  absl::Duration duration_;
};

}  // namespace dohle::env
