// A Lane is a serial execution context: an asynchronous lock that protects some state. A coroutine enters a
// free lane immediately, without switching threads. If the lane is occupied, coroutines wait in FIFO order
// and resume on their own executors. A coroutine may suspend while it is in the lane, for example to wait for
// the disk. Code that runs in a lane therefore needs no mutex (architecture, decision 3).
//
//   LaneGuard in_lane = co_await lane.Enter();
//
// A coroutine must never enter a lane while it is in a lane, and a runtime check enforces this. Instead, it
// should collect the work to do, leave the lane, and then do the work. Lane is thread-safe, and it must be
// free when it is destroyed.
#pragma once

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <mutex>
#include <utility>

#include "lib/env/executor.h"
#include "lib/env/task.h"

namespace dohle::env {

class Lane;

// Keeps the coroutine in the lane until the guard is destroyed.
class [[nodiscard]] LaneGuard {
 public:
  LaneGuard(LaneGuard&& other) noexcept
      : lane_(std::exchange(other.lane_, nullptr)), context_(std::exchange(other.context_, nullptr)) {}
  LaneGuard& operator=(LaneGuard&&) = delete;
  ~LaneGuard() { Leave(); }

  // Leaves the lane before the end of the scope. Further calls do nothing.
  inline void Leave();

 private:
  friend class Lane;
  LaneGuard(Lane* lane, TaskContext* context) : lane_(lane), context_(context) {}

  Lane* lane_;
  TaskContext* context_;
};

class Lane {
 public:
  Lane() = default;
  Lane(const Lane&) = delete;
  ~Lane() { DOHLE_CHECK(state_.load() == State::kFree); }

  class Entry {
   public:
    explicit Entry(Lane* lane) : lane_(lane) {}
    Entry(const Entry&) = delete;
    // If the coroutine is destroyed while it waits, its entry is removed from the queue.
    ~Entry() {
      if (waiting_) lane_->Abandon(this);
    }
    bool await_ready() const noexcept { return false; }
    template <typename Promise>
    bool await_suspend(std::coroutine_handle<Promise> caller) {
      context_ = caller.promise().context;
      DOHLE_CHECK(context_->lane == nullptr);
      context_->lane = lane_;
      coroutine_ = caller;
      waiting_ = true;
      return !lane_->TryEnter() && !lane_->EnterOrQueue(this);
    }
    LaneGuard await_resume() {
      waiting_ = false;
      return {lane_, context_};
    }

   private:
    friend class Lane;
    Lane* lane_;
    TaskContext* context_ = nullptr;
    std::coroutine_handle<> coroutine_;
    Entry* next_ = nullptr;
    bool waiting_ = false;  // True between await_suspend() and await_resume().
  };

  Entry Enter() { return Entry(this); }

 private:
  friend class LaneGuard;
  // kContended means that the lane is occupied and that the queue may have entries.
  enum class State : uint8_t { kFree, kOccupied, kContended };

  bool TryEnter() {
    State expected = State::kFree;
    return state_.compare_exchange_strong(expected, State::kOccupied, std::memory_order_acquire);
  }
  // Returns true if the lane was free and has been entered. Otherwise queues `entry` and returns false. The
  // coroutine is then resumed on its own executor when its turn comes.
  bool EnterOrQueue(Entry* entry);
  void Release() {
    for (;;) {
      State expected = State::kOccupied;
      if (state_.compare_exchange_strong(expected, State::kFree, std::memory_order_release)) return;
      if (HandOver()) return;
    }
  }
  // Gives a contended lane to the first waiter and returns true. If there is no waiter, it sets the state to
  // kOccupied and returns false. The caller then still holds the lane, and must try to release it again.
  bool HandOver();
  void Abandon(Entry* entry);

  // Without contention, entering and leaving each cost one atomic operation.
  std::atomic<State> state_{State::kFree};
  // Guards the queue, and every change of the state to or from kContended. It is held only briefly, and never
  // while the lane's user runs.
  std::mutex mutex_;
  Entry* first_ = nullptr;
  Entry* last_ = nullptr;
};

void LaneGuard::Leave() {
  if (lane_ == nullptr) return;
  context_->lane = nullptr;
  std::exchange(lane_, nullptr)->Release();
}

}  // namespace dohle::env
