// LoopThread is a thread with an epoll instance that runs any number of EventLoops. Other threads wake it
// through an eventfd, with one write for a whole batch of posted work.
#pragma once

#include <pthread.h>
#include <sys/epoll.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "lib/env/posix/event_loop.h"
#include "lib/env/posix/unique_fd.h"

namespace dohle::env {

class LoopThread {
 public:
  // Decides which thread runs each loop. All threads call it concurrently.
  class Placement {
   public:
    // `thread` calls this between two of its turns, and then calls ThreadFor() for each of its loops. Returns the
    // time at which the thread must call it again even if it has no work, or MonotonicTime::Max(). It may block.
    virtual MonotonicTime Review(const LoopThread& thread, MonotonicTime now) = 0;
    // Returns the thread that should run `loop`, which watches `descriptors` and now runs on `current`.
    virtual LoopThread& ThreadFor(const EventLoop& loop, size_t descriptors, LoopThread& current) = 0;

   protected:
    ~Placement() = default;
  };

  // A thread that has work consults its Placement after the first turn that ends this long after the last review.
  static constexpr absl::Duration kReviewInterval = absl::Milliseconds(25);
  // A turn that lasts this long counts as a stall. The scheduler seldom preempts a thread for longer.
  static constexpr absl::Duration kMinStall = absl::Milliseconds(20);

  // `clock` and `placement` must outlive the thread. If `placement` is null, no loop ever leaves the thread.
  // `index` appears only in the name of the thread. The constructor and Start() block while the operating
  // system refuses their descriptors or their thread (see shortage.h).
  LoopThread(const Clock& clock, int index, Placement* placement);
  // Calls Stop().
  ~LoopThread();

  // Makes this thread run `loop`, which must have no thread. Must be called before Start().
  void Add(EventLoop& loop);
  // Starts the thread. It may be called only once.
  void Start();
  // Ends the thread after its current turn and joins it. Work that is still queued at that point, or is posted
  // later, never runs. Must not be called on the thread itself.
  void Stop();

  // The following methods are thread-safe.

  // Returns whether Start() has been called and Stop() has not returned yet.
  bool started() const { return started_.load(std::memory_order_relaxed); }
  // Makes the thread collect the work that other threads have posted to its loops.
  void Notify();
  // Makes the thread consult its Placement as soon as possible.
  void RequestReview();
  // Returns the CPU time that the thread has used, or zero if it does not run.
  absl::Duration CpuTime() const;
  // Returns the total duration of the finished turns that have lasted at least kMinStall. Unlike CpuTime(), it
  // includes the time in a blocking system call, such as a write that the kernel throttles.
  absl::Duration StalledTime() const;
  // Returns when the current turn began, or MonotonicTime::Max() between two turns.
  MonotonicTime turn_began() const { return turn_began_.load(std::memory_order_relaxed); }
  // Returns the LoopThread that is the calling thread, or null.
  static LoopThread* Current();

  // These methods implement EventLoop::Watch() and EventLoop::Unwatch(), and have the same contracts, except that
  // Register() also fails during a shortage.
  bool Register(int fd, EventLoop::Handler* handler);
  void Unregister(int fd, EventLoop::Handler* handler);

 private:
  // The thread enters kSleeping before it blocks, and only from kAwake. Notify() sets kNotified, and writes to the
  // eventfd if it has replaced kSleeping. The thread collects work whenever it replaces kNotified.
  enum class State : uint8_t { kAwake, kSleeping, kNotified };

  void Run();
  void RunPostedWork();
  // Passes the loops that belong on other threads to those threads.
  void Review(MonotonicTime now);
  int PollTimeoutMs(MonotonicTime now) const;
  void Poll(int timeout_ms);
  // Adopts the loops that have arrived, and collects the work from other threads.
  void HandleNotification();

  const Clock& clock_;
  const int index_;
  Placement* const placement_;
  UniqueFd epoll_;
  UniqueFd wake_;
  std::optional<pthread_t> thread_;  // It is set until the thread has been joined.

  // Only the thread itself accesses these fields while it runs.
  std::vector<EventLoop*> loops_;
  std::array<epoll_event, 128> events_;
  int event_count_ = 0;
  int event_next_ = 0;
  MonotonicTime next_review_;
  MonotonicTime idle_review_ = MonotonicTime::Max();  // The result of Placement::Review().

  std::atomic<State> state_{State::kNotified};
  std::atomic<bool> started_{false};
  std::atomic<bool> stopping_{false};
  std::atomic<bool> review_requested_{false};
  std::atomic<MonotonicTime> turn_began_{MonotonicTime::Max()};
  std::atomic<int64_t> stalled_ns_{0};
  std::atomic<int> cpu_clock_{-1};  // The clockid_t of the thread's CPU clock, once the thread runs.

  std::mutex mutex_;                  // Guards `arriving_`.
  std::vector<EventLoop*> arriving_;  // The loops that other threads have passed to this one.
};

}  // namespace dohle::env
