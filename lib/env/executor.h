// An Executor is an event loop that runs on one thread at a time, which the comments below call its thread. It
// runs posted functions, timers and coroutines. A connection and the coroutines that serve it always stay on the
// same executor, but the executor may move to another thread while they are suspended.
#pragma once

#include <coroutine>
#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "lib/env/clock.h"

namespace dohle::env {

using TimerId = uint64_t;
inline constexpr TimerId kNoTimer = 0;

// A node in an executor's intrusive list of the tasks that Spawn() started and that have not finished. The
// node lives in the task's root coroutine frame, and unlinks itself when that frame is destroyed.
class SpawnedTask {
 public:
  SpawnedTask() = default;
  SpawnedTask(const SpawnedTask&) = delete;
  ~SpawnedTask() { Unlink(); }

 private:
  friend class Executor;
  void Unlink();

  SpawnedTask* previous_ = nullptr;
  SpawnedTask* next_ = nullptr;
  std::coroutine_handle<> root_;
};

class Executor {
 public:
  virtual ~Executor();

  // Schedules `work` to run later on this executor's thread. This method is thread-safe.
  //
  // The order is kept only for each posting thread. Work that different threads post may run in any order,
  // even if one call to Post() returned before the other began.
  virtual void Post(absl::AnyInvocable<void()> work) = 0;
  // Schedules `coroutine` to be resumed on this executor's thread. This method is thread-safe.
  virtual void Resume(std::coroutine_handle<> coroutine) = 0;

  // Runs `work` on this executor no earlier than `delay` from now. Must be called on this executor's thread.
  virtual TimerId RunAfter(absl::Duration delay, absl::AnyInvocable<void()> work) = 0;
  // Cancels a timer. Does nothing if the timer has already run or been cancelled, or if `timer` is kNoTimer.
  // Must be called on this executor's thread.
  virtual void Cancel(TimerId timer) = 0;

  virtual const Clock& clock() const = 0;
  // Returns the CPU time that the executor's thread has used, or zero if it is unknown. This method is
  // thread-safe.
  virtual absl::Duration BusyTime() const { return absl::ZeroDuration(); }

  // Lets an executor that has no thread make progress until `done` is true. Other executors return at once,
  // without reading it. RunAndWait() calls this method, so that blocking code also works in a simulation.
  virtual void AdvanceUntil(const bool& /*done*/) {}

  // Returns the executor that runs on the calling thread, or null if there is none.
  static Executor* Current();

  // Registers a task that Spawn() is starting, so that DestroySpawnedTasks() can destroy it. Must be called
  // on this executor's thread.
  void Adopt(SpawnedTask& spawned, std::coroutine_handle<> root);

 protected:
  Executor() = default;
  // Implementations call this when their loop starts and stops running on a thread.
  static void SetCurrent(Executor* executor);

  // Destroys the coroutine frames of all unfinished tasks, newest first, including the objects that they own.
  // An implementation must call this after its loop has stopped permanently. From then on it must discard all
  // queued work, all timers and everything that is posted.
  void DestroySpawnedTasks();

 private:
  SpawnedTask spawned_tasks_;  // The sentinel node of the list.
};

}  // namespace dohle::env
