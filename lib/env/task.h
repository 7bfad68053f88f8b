// Task<T> is a lazy coroutine. It starts when it is awaited, and runs on the executor of the awaiting
// coroutine. Spawn() starts a task that no coroutine awaits. A spawned task and the tasks that it awaits form
// a chain.
//
// A chain is always resumed on the thread of its executor. A plain flag is therefore enough to detect that a
// task finished without suspending, in which case the awaiting coroutine continues directly. Symmetric
// transfer is not used, because g++ does not turn it into a tail call at -O0 or with AddressSanitizer. A loop
// over tasks that never suspend would then overflow the stack.
//
// Follow these rules, because breaking them triggers bugs in g++ 12:
//   - A coroutine takes its parameters by value, or by reference to objects that outlive it.
//   - A braced temporary must be stored in a named variable before a co_await expression uses it.
//   - A lambda that is a coroutine must not capture anything.
//
// Exceptions are not supported. An exception that escapes from a coroutine terminates the program.
#pragma once

#include <coroutine>
#include <cstddef>
#include <exception>
#include <optional>
#include <utility>

#include "lib/base/check.h"

namespace dohle::env {

class Executor;
class Lane;

// The state that a chain of coroutines shares. Spawn() creates it, and every awaited task inherits it.
struct TaskContext {
  Executor* executor = nullptr;  // The executor on which the chain runs and is resumed.
  const Lane* lane = nullptr;    // The lane that the chain is in, if any. It detects nested entries.
};

// Allocate and free coroutine frames through thread-local free lists. Each request needs several frames, and
// only a few sizes occur.
void* AllocateFrame(size_t size);
void FreeFrame(void* frame, size_t size);

class PromiseBase {
 public:
  std::suspend_always initial_suspend() const noexcept { return {}; }
  void unhandled_exception() noexcept { std::terminate(); }
  static void* operator new(size_t size) { return AllocateFrame(size); }
  static void operator delete(void* frame, size_t size) { FreeFrame(frame, size); }

  TaskContext* context = nullptr;
  std::coroutine_handle<> continuation;  // The awaiting coroutine, once it has suspended.
  bool ended = false;
};

// Runs when a task finishes, and resumes the awaiting coroutine if that has suspended. The resumed coroutine
// destroys the task's frame before await_suspend() returns.
struct ResumeContinuation {
  bool await_ready() const noexcept { return false; }
  template <typename Promise>
  void await_suspend(std::coroutine_handle<Promise> done) const noexcept {
    done.promise().ended = true;
    if (const std::coroutine_handle<> continuation = done.promise().continuation) continuation.resume();
  }
  void await_resume() const noexcept {}
};

// Starts `task`. Returns true if `caller` must suspend, and false if the task has already finished.
template <typename Promise, typename Caller>
bool StartAndWait(std::coroutine_handle<Promise> task, std::coroutine_handle<Caller> caller) {
  Promise& promise = task.promise();
  promise.context = caller.promise().context;
  task.resume();
  if (promise.ended) return false;
  promise.continuation = caller;
  return true;
}

template <typename T>
class [[nodiscard]] Task {
 public:
  class promise_type : public PromiseBase {
   public:
    Task get_return_object() { return Task(std::coroutine_handle<promise_type>::from_promise(*this)); }
    ResumeContinuation final_suspend() const noexcept { return {}; }
    template <typename U>
    void return_value(U&& value) {
      result.emplace(std::forward<U>(value));
    }
    std::optional<T> result;
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool await_ready() const noexcept { return false; }
  template <typename Promise>
  bool await_suspend(std::coroutine_handle<Promise> caller) {
    return StartAndWait(handle_, caller);
  }
  T await_resume() { return std::move(*handle_.promise().result); }

 private:
  explicit Task(std::coroutine_handle<promise_type> handle) : handle_(handle) {}
  std::coroutine_handle<promise_type> handle_;
};

template <>
class [[nodiscard]] Task<void> {
 public:
  class promise_type : public PromiseBase {
   public:
    Task get_return_object() { return Task(std::coroutine_handle<promise_type>::from_promise(*this)); }
    ResumeContinuation final_suspend() const noexcept { return {}; }
    void return_void() {}
  };

  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  Task& operator=(Task&&) = delete;
  ~Task() {
    if (handle_) handle_.destroy();
  }

  bool await_ready() const noexcept { return false; }
  template <typename Promise>
  bool await_suspend(std::coroutine_handle<Promise> caller) {
    return StartAndWait(handle_, caller);
  }
  void await_resume() const noexcept {}

 private:
  explicit Task(std::coroutine_handle<promise_type> handle) : handle_(handle) {}
  std::coroutine_handle<promise_type> handle_;
};

// Starts `task` on `executor`. On the executor's own thread, the task runs up to its first suspension before
// Spawn() returns. From another thread, it is posted. The task cannot be cancelled. If it is still suspended
// when the executor shuts down, its frames are destroyed without being resumed.
void Spawn(Executor& executor, Task<void> task);

}  // namespace dohle::env
