// EventLoop implements Executor with epoll on one thread. Each descriptor is registered once, edge-triggered,
// for both directions, so waiting for it costs no further system call. Other threads wake a sleeping loop
// through an eventfd, with one write for a whole batch of posted work.
#pragma once

#include <sys/epoll.h>

#include <array>
#include <atomic>
#include <coroutine>
#include <cstdint>
#include <mutex>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "lib/env/executor.h"
#include "lib/env/posix/unique_fd.h"
#include "lib/env/timer_queue.h"

namespace dohle::env {

class EventLoop : public Executor {
 public:
  // Receives the events of one descriptor on the loop's thread.
  class Handler {
   public:
    virtual void OnEvents(uint32_t epoll_events) = 0;

   protected:
    ~Handler() = default;
  };

  // `clock` must outlive the loop. `index` appears only in the name of the thread. Aborts the process if the
  // epoll instance or the eventfd cannot be created.
  EventLoop(const Clock& clock, int index);
  // Calls Stop() and DiscardPendingWork().
  ~EventLoop() override;

  void Post(absl::AnyInvocable<void()> work) override;
  void Resume(std::coroutine_handle<> coroutine) override;
  TimerId RunAfter(absl::Duration delay, absl::AnyInvocable<void()> work) override;
  void Cancel(TimerId timer) override;
  const Clock& clock() const override { return clock_; }
  absl::Duration BusyTime() const override;

  // Reports the events of `fd` to `handler` until Unwatch() is called. Returns false and sets errno on
  // failure. While the loop is running, both methods must be called on its thread.
  //
  // The loop owns neither `fd` nor `handler`. Call Unwatch() before closing the descriptor or destroying the
  // handler. Each descriptor needs its own handler, because Unwatch() discards all undelivered events of
  // `handler`.
  bool Watch(int fd, Handler* handler);
  void Unwatch(int fd, Handler* handler);

  // Starts the loop's thread. It may be called only once.
  void Start();
  // Ends the loop after the current iteration and joins its thread. Work that is still queued at that point,
  // or is posted later, never runs. Must not be called on the loop's own thread.
  void Stop();
  // Discards all pending work and timers, and destroys the suspended coroutines. Call it only after all loops
  // have been stopped.
  void DiscardPendingWork();
  // Returns whether DiscardPendingWork() has been called. Stop() alone does not make the loop dead.
  bool dead() const { return dead_.load(std::memory_order_relaxed); }

  // The number of connections on this loop, which is used to balance new connections. Any thread may access
  // it.
  std::atomic<int> connections{0};

 private:
  struct Item {
    std::coroutine_handle<> coroutine;  // If this is null, the item runs `work`.
    absl::AnyInvocable<void()> work;
  };
  void Push(Item item);
  void Loop();
  void RunItems();
  void RunTimers();
  int PollTimeoutMs() const;
  void Poll();

  const Clock& clock_;
  const int index_;
  UniqueFd epoll_;
  UniqueFd wake_;
  std::thread thread_;
  std::atomic<int> cpu_clock_{-1};  // The clockid_t of the thread's CPU clock, once the thread runs.

  // Only the loop's thread accesses these fields.
  std::vector<Item> local_;
  std::vector<Item> running_;
  TimerQueue timers_;
  std::array<epoll_event, 128> events_;
  int event_count_ = 0;
  int event_next_ = 0;

  std::mutex mutex_;  // Guards the three fields below.
  std::vector<Item> remote_;
  bool sleeping_ = false;
  bool stopping_ = false;

  std::atomic<bool> dead_{false};
};

}  // namespace dohle::env
