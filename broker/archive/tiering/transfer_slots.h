// Limits how many coroutines do something at the same time. All of them must run on one executor.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>
#include <memory>

#include "lib/base/check.h"
#include "lib/env/one_shot.h"

namespace dohle::archive {

class TransferSlots {
 public:
  explicit TransferSlots(int count) : free_(count) {}

  // Runs `work` when a slot is free. The callers take turns in the order of their arrival, except that a caller goes
  // first while its flag `urgent` is set. The flag may be null, and must otherwise outlive the task.
  template <typename T>
  env::Task<T> Run(env::Task<T> work, const std::atomic<bool>* urgent = nullptr) {
    if (free_ > 0) {
      DOHLE_CHECK(waiters_.empty());
      --free_;
    } else {
      const auto turn = std::make_shared<env::OneShot<bool>>();
      waiters_.push_back({turn, urgent});
      (void)co_await turn->WaitForever();
    }
    T result = co_await std::move(work);
    Release();
    co_return result;
  }

 private:
  struct Waiter {
    std::shared_ptr<env::OneShot<bool>> turn;
    const std::atomic<bool>* urgent;
  };

  void Release() {
    if (waiters_.empty()) {
      ++free_;
      return;
    }
    auto next =
        std::ranges::find_if(waiters_, [](const Waiter& w) { return w.urgent != nullptr && *w.urgent; });
    if (next == waiters_.end()) next = waiters_.begin();
    const auto turn = next->turn;
    waiters_.erase(next);
    turn->Set(true);
  }

  int free_;
  std::deque<Waiter> waiters_;
};

}  // namespace dohle::archive
