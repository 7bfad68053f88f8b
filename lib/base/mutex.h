// A mutex whose use Clang checks at compile time with -Wthread-safety. Mark the data with ABSL_GUARDED_BY(mutex_), and
// the functions whose caller must hold the mutex with ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_). Other compilers ignore
// the annotations. std::mutex cannot be used directly, because libstdc++ does not annotate it.
#pragma once

#include <mutex>

#include "absl/base/thread_annotations.h"

namespace dohle {

class ABSL_LOCKABLE Mutex {
 public:
  // Tells the analysis that the mutex is held, which it cannot know inside a lambda. It checks nothing at run time.
  void AssertHeld() const ABSL_ASSERT_EXCLUSIVE_LOCK() {}

 private:
  friend class MutexLock;
  std::mutex native_;
};

// Holds a mutex until the end of the scope. A coroutine must not suspend while it holds one.
class ABSL_SCOPED_LOCKABLE MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) ABSL_EXCLUSIVE_LOCK_FUNCTION(mutex) : lock_(mutex.native_) {}
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;
  ~MutexLock() ABSL_UNLOCK_FUNCTION() {}

  // These functions release the mutex early, and take it again.
  void Unlock() ABSL_UNLOCK_FUNCTION() { lock_.unlock(); }
  void Lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() { lock_.lock(); }

 private:
  std::unique_lock<std::mutex> lock_;
};

}  // namespace dohle
