// OneShot<T> passes a single value to a waiting coroutine, like a promise and its future. The coroutine
// resumes on its own executor.
//
//   auto done = std::make_shared<OneShot<int>>();
//   done->Set(5);  // This may happen on another thread. Only the first call has an effect.
//   std::optional<int> got = co_await done->WaitFor(absl::Milliseconds(500));  // nullopt after a timeout
//
// Any thread may call Set(). Only one coroutine may wait, and only once. The object must be owned by a
// shared_ptr.
#pragma once

#include <coroutine>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/executor.h"
#include "lib/env/task.h"

namespace dohle::env {

template <typename T>
class OneShot : public std::enable_shared_from_this<OneShot<T>> {
 public:
  // Stores `value` and wakes the waiter. Returns false, and does nothing, if a value was already set or the
  // wait has timed out.
  bool Set(T value) {
    std::coroutine_handle<> waiter;
    Executor* executor = nullptr;
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      if (settled_) return false;
      settled_ = true;
      value_.emplace(std::move(value));
      waiter = std::exchange(waiter_, nullptr);
      executor = executor_;
    }
    if (waiter) executor->Resume(waiter);
    return true;
  }

  // Returns whether a value was set or the wait has timed out.
  bool settled() const {
    const std::lock_guard<std::mutex> lock(mutex_);
    return settled_;
  }

  class Wait {
   public:
    Wait(std::shared_ptr<OneShot> shared, absl::Duration timeout)
        : shared_(std::move(shared)), timeout_(timeout) {}
    bool await_ready() const noexcept { return shared_->settled(); }
    template <typename Promise>
    bool await_suspend(std::coroutine_handle<Promise> caller) {
      executor_ = caller.promise().context->executor;
      if (timeout_ != absl::InfiniteDuration()) {
        timer_ = executor_->RunAfter(timeout_, [shared = shared_] { shared->GiveUp(); });
      }
      return shared_->Await(executor_, caller);
    }
    std::optional<T> await_resume() {
      if (timer_ != kNoTimer) executor_->Cancel(timer_);
      return shared_->Take();
    }

   private:
    std::shared_ptr<OneShot> shared_;
    absl::Duration timeout_;
    Executor* executor_ = nullptr;
    TimerId timer_ = kNoTimer;
  };

  Wait WaitFor(absl::Duration timeout) { return Wait(this->shared_from_this(), timeout); }
  Wait WaitForever() { return WaitFor(absl::InfiniteDuration()); }

 private:
  bool Await(Executor* executor, std::coroutine_handle<> waiter) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (settled_) return false;
    DOHLE_CHECK(!waiter_);  // A second waiter would replace the first, which would never resume.
    executor_ = executor;
    waiter_ = waiter;
    return true;
  }
  void GiveUp() {
    std::coroutine_handle<> waiter;
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      if (settled_) return;
      settled_ = true;
      waiter = std::exchange(waiter_, nullptr);
    }
    if (waiter) waiter.resume();
  }
  std::optional<T> Take() {
    const std::lock_guard<std::mutex> lock(mutex_);
    return std::move(value_);
  }

  mutable std::mutex mutex_;
  bool settled_ = false;
  std::optional<T> value_;
  Executor* executor_ = nullptr;
  std::coroutine_handle<> waiter_;
};

}  // namespace dohle::env
