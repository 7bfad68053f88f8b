// AutoResetEvent wakes a background coroutine when there is work for it. If Notify() is called while no
// coroutine is waiting, the next wait returns immediately. Several calls count as one.
//
//   for (;;) { ... co_await wake_up.WaitFor(absl::Seconds(1)); }  // Other code calls wake_up.Notify().
//
// Any thread may call Notify(). Only one coroutine may wait at a time.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

#include "absl/time/time.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::env {

class AutoResetEvent {
 public:
  void Notify() {
    std::shared_ptr<OneShot<bool>> waiter;
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      notified_ = true;
      waiter = std::exchange(waiter_, nullptr);
    }
    if (waiter != nullptr) waiter->Set(true);
  }

  // Waits until Notify() has been called since the previous wait ended, or until `timeout` expires.
  Task<void> WaitFor(absl::Duration timeout) {
    auto waiter = std::make_shared<OneShot<bool>>();
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      if (std::exchange(notified_, false)) co_return;
      waiter_ = waiter;
    }
    (void)co_await waiter->WaitFor(timeout);
    const std::lock_guard<std::mutex> lock(mutex_);
    notified_ = false;
    waiter_ = nullptr;
  }

 private:
  std::mutex mutex_;
  bool notified_ = false;
  std::shared_ptr<OneShot<bool>> waiter_;
};

}  // namespace dohle::env
