// `co_await Yield()` moves the calling coroutine to the end of its executor's queue, so that other ready work
// runs first. Use it to split a long computation into steps that take well under a millisecond each.
#pragma once

#include <coroutine>
#include <cstddef>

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

// Decides when a loop should yield. IsPauseDue() adds up units of work, and returns true each time the sum
// reaches `max_work`.
//
//   if (yield_counter.IsPauseDue(1 + partitions)) co_await env::Yield();
class YieldCounter {
 public:
  explicit YieldCounter(size_t max_work) : max_work_(max_work) {}
  bool IsPauseDue(size_t done = 1) {
    done_ += done;
    if (done_ < max_work_) return false;
    done_ = 0;
    return true;
  }

 private:
  const size_t max_work_;
  size_t done_ = 0;
};

}  // namespace dohle::env
