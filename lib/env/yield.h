// `co_await Yield()` moves the calling coroutine to the end of its executor's queue, so that other ready work
// runs first. A long loop uses TimeSlice (time_slice.h) instead, which also decides when to pause.
#pragma once

#include <coroutine>

#include "lib/env/executor.h"
#include "lib/env/task.h"

namespace dohle::env {

struct Yield {
  bool await_ready() const noexcept { return false; }
  template <typename Promise>
  void await_suspend(std::coroutine_handle<Promise> caller) const {
    caller.promise().context->executor->Resume(caller);
  }
  void await_resume() const noexcept {}
};

}  // namespace dohle::env
