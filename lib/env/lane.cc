#include "lib/env/lane.h"

namespace dohle::env {

bool Lane::EnterOrQueue(Entry* entry) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (state_.exchange(State::kContended, std::memory_order_acquire) == State::kFree) return true;
  if (last_ == nullptr) {
    first_ = entry;
  } else {
    last_->next_ = entry;
  }
  last_ = entry;
  return false;
}

bool Lane::HandOver() {
  Entry* next = nullptr;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    next = first_;
    if (next == nullptr) {
      // The lane must not become free before the mutex is unlocked, because its next user may destroy it.
      state_.store(State::kOccupied, std::memory_order_relaxed);
      return false;
    }
    first_ = next->next_;
    if (first_ == nullptr) last_ = nullptr;
  }
  // The lane is handed to the next waiter without becoming free, so that a new arrival cannot jump the queue.
  next->context_->executor->Resume(next->coroutine_);
  return true;
}

void Lane::Abandon(Entry* entry) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    Entry* previous = nullptr;
    for (Entry* e = first_; e != nullptr; previous = e, e = e->next_) {
      if (e != entry) continue;
      (previous == nullptr ? first_ : previous->next_) = e->next_;
      if (last_ == e) last_ = previous;
      return;
    }
  }
  Release();  // The lane was already handed to this entry, but its coroutine was never resumed.
}

}  // namespace dohle::env
