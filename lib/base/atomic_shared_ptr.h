// A shared pointer that several threads may read and replace at once.
//
// It replaces std::atomic<std::shared_ptr<T>>, whose load() in libstdc++ 12 releases its spin lock with relaxed
// ordering. That is a data race, which allows a weakly ordered processor to return a pointer without its ownership.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

namespace dohle {

// All methods are thread-safe, and all calls on one object happen in a single order.
template <typename T>
class AtomicSharedPtr {
 public:
  AtomicSharedPtr() = default;
  explicit AtomicSharedPtr(std::shared_ptr<T> value) : value_(std::move(value)) {}

  std::shared_ptr<T> load() const {
    Lock();
    std::shared_ptr<T> value = value_;
    Unlock();
    return value;
  }
  // Replaces the value, and returns the previous one.
  std::shared_ptr<T> exchange(std::shared_ptr<T> value) {
    Lock();
    value_.swap(value);
    Unlock();
    return value;
  }
  // Replaces the value. The destructor of the previous one runs outside the lock.
  void store(std::shared_ptr<T> value) { exchange(std::move(value)); }

 private:
  void Lock() const {
    while (locked_.exchange(true)) {
      while (locked_.load(std::memory_order_relaxed)) continue;
    }
  }
  void Unlock() const { locked_.store(false, std::memory_order_release); }

  mutable std::atomic<bool> locked_{false};
  std::shared_ptr<T> value_;
};

}  // namespace dohle
