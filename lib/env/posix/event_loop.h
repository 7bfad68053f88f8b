// EventLoop implements Executor with epoll. It holds posted work, timers and descriptors, and a LoopThread runs it.
// Each descriptor is registered once, edge-triggered, for both directions, so waiting for it costs no further
// system call.
//
// In one turn, a thread runs the posted work and the due timers of its loops, and then delivers their events. A loop
// can move to another thread, but only between two turns, so its users need no synchronization among themselves. They
// must not keep a pointer to a thread-local variable while they are suspended. "The loop's thread" means the thread
// that currently runs the loop.
#pragma once

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <mutex>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "lib/env/executor.h"
#include "lib/env/timer_queue.h"

namespace dohle::env {

class LoopThread;

class EventLoop final : public Executor {
 public:
  // Receives the events of one descriptor on the loop's thread.
  class Handler {
   public:
    virtual void OnEvents(uint32_t epoll_events) = 0;

   protected:
    ~Handler() = default;

   private:
    friend class EventLoop;
    EventLoop* watching_loop_ = nullptr;
  };

  // `own_thread` is reserved for this loop, but it is idle while the loop shares another thread. It must outlive the
  // loop, and so must `clock`. The loop does not run until a thread has adopted it.
  EventLoop(const Clock& clock, LoopThread& own_thread) : clock_(clock), own_thread_(own_thread) {}
  // Calls DiscardPendingWork(). All threads must have been stopped.
  ~EventLoop() override;

  void Post(absl::AnyInvocable<void()> work) override;
  void Resume(std::coroutine_handle<> coroutine) override;
  TimerId RunAfter(absl::Duration delay, absl::AnyInvocable<void()> work) override;
  void Cancel(TimerId timer) override;
  const Clock& clock() const override { return clock_; }
  // Returns the CPU time of `own_thread`, whichever loops it has run. Only the sum over all loops is therefore exact.
  absl::Duration BusyTime() const override;

  // Reports the events of `fd` to `handler` until Unwatch() is called. Returns false and sets errno on
  // failure. While the loop is running, both methods must be called on its thread. A handler must tolerate
  // an event that is repeated, which happens when the loop moves. A lack of memory or of epoll watches is no
  // failure. The events then arrive when the shortage has ended.
  //
  // The loop owns neither `fd` nor `handler`. Call Unwatch() before closing the descriptor or destroying the
  // handler. Each descriptor needs its own handler, because Unwatch() discards all undelivered events of
  // `handler`.
  bool Watch(int fd, Handler* handler);
  void Unwatch(int fd, Handler* handler);

  // Discards all pending work and timers, and destroys the suspended coroutines. Call it only after all threads
  // have been stopped.
  void DiscardPendingWork();
  // Returns whether DiscardPendingWork() has been called.
  bool dead() const { return dead_.load(std::memory_order_relaxed); }

  // The number of connections on this loop, which is used to balance new connections. Any thread may access
  // it.
  std::atomic<int> connections{0};

 private:
  // The loop's thread calls the following methods.
  friend class LoopThread;

  // Registers all descriptors with `thread`, and makes Post() wake it. The loop must have no thread.
  void Attach(LoopThread& thread);
  // Reverses Attach(). Posted work accumulates until the next call of Attach().
  void Detach();
  // Makes the work that other threads have posted ready to run.
  void CollectRemoteWork();
  bool has_work() const { return !local_.empty(); }
  // Runs one round of posted work. Work that these items post runs in the next round.
  void RunWork();
  // Runs the timers that are due at `now`.
  void RunTimers(MonotonicTime now);
  MonotonicTime next_timer() const { return timers_.Next(); }
  size_t descriptors() const { return handlers_.size(); }
  // Passes events to `handler`, with the handler's loop as the current executor.
  static void Deliver(Handler& handler, uint32_t epoll_events);

  struct Item {
    std::coroutine_handle<> coroutine;  // If this is null, the item runs `work`.
    absl::AnyInvocable<void()> work;
  };
  void Push(Item item);
  // Registers `fd` with `thread` now, or as soon as the kernel has the resources. Returns false for other errors.
  bool Register(LoopThread& thread, int fd, Handler* handler);
  void RegisterPostponed();

  const Clock& clock_;
  LoopThread& own_thread_;

  // Only the loop's thread accesses these fields.
  std::vector<Item> local_;
  std::vector<Item> running_;
  TimerQueue timers_;
  absl::flat_hash_map<int, Handler*> handlers_;
  absl::flat_hash_set<int> postponed_;  // The keys of `handlers_` whose registration must be repeated.
  bool has_retry_timer_ = false;

  // Guards `remote_`. It is also held to change `thread_` and `dead_`, which may be read without it.
  std::mutex mutex_;
  std::vector<Item> remote_;
  std::atomic<LoopThread*> thread_{nullptr};  // It is null while the loop moves.
  std::atomic<bool> dead_{false};
};

}  // namespace dohle::env
