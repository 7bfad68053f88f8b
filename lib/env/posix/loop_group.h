// LoopGroup owns a number of EventLoops and as many threads. It can adapt the number of threads that are in use to
// the load. Under a light load, one thread then runs all loops, which saves the wake-ups between threads and leaves
// the other cores to other processes. Under a heavy load, each loop has its own thread (architecture, decision 3).
//
// A thread's load is its CPU time or its stalled time, whichever is greater, so a slow disk spreads the loops too. The
// first thread decides between two of its turns. While it is blocked, the number of threads does not change.
//
// If one thread stays blocked, for example in a write to a frozen file system, the others pause until it continues.
// The process then looks frozen to its peers, which replace it. Otherwise, it could keep its roles with heartbeats
// from one loop, although the loop that does the work or supervises it has stopped.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <vector>

#include "lib/env/posix/event_loop.h"
#include "lib/env/posix/loop_thread.h"

namespace dohle::env {

// Chooses the number of threads from their utilization. It doubles the number at once if a thread is busy, and
// halves it only after a calm period. The class only computes, and is not thread-safe.
class ThreadCountPolicy {
 public:
  // A thread counts as busy above this share of a core.
  static constexpr double kBusyUtilization = 0.6;
  // The load is calm if, after halving, each of the remaining threads would need less than this share of a core.
  static constexpr double kCalmUtilization = 0.4;
  static constexpr absl::Duration kCalmPeriod = absl::Seconds(1);
  // Moving loops costs CPU time too, so the number does not rise for this long after it has been halved.
  static constexpr absl::Duration kSettlingPeriod = absl::Milliseconds(200);

  explicit ThreadCountPolicy(int max_threads) : max_threads_(max_threads) {}

  // Reports the share of a core that each of the threads in use has needed during the last `elapsed`.
  // `utilizations` must have threads() elements.
  void Observe(std::span<const double> utilizations, absl::Duration elapsed);
  // Returns the number of threads to use, which is initially 1.
  int threads() const { return threads_; }

 private:
  const int max_threads_;
  int threads_ = 1;
  absl::Duration calm_for_;
  absl::Duration settling_for_;  // The remainder of the settling period.
};

// Start() and Stop() must be called by one thread, which is not one of the group's threads.
class LoopGroup final : private LoopThread::Placement {
 public:
  // Moving a loop takes two system calls for each of its descriptors, and delays its connections. A loop that has
  // grown to twice this number of descriptors therefore gets its own thread whatever the load is. It shares a thread
  // again only after it has shrunk to this number. The first loop never moves, and the others may share its thread.
  static constexpr size_t kMaxMovedDescriptors = 1024;

  // A thread counts as blocked if one iteration of its event loops lasts this long. The other threads then pause.
  static constexpr absl::Duration kMaxTurn = absl::Seconds(5);

  // Creates `loops` loops, which must be at least 1. Unless `adaptive` is true, each loop always has its own thread.
  // The names of the threads are numbered from `first_index`. `clock` must outlive the group.
  LoopGroup(const Clock& clock, int loops, bool adaptive, int first_index = 0);
  // Calls Stop().
  ~LoopGroup();

  const std::vector<std::unique_ptr<EventLoop>>& loops() const { return loops_; }
  void Start();
  // Stops all threads after their current turns. It does not discard the work of the loops.
  void Stop();
  // Returns the number of threads that wait for a blocked thread. It is thread-safe.
  int paused_threads() const { return paused_threads_.load(); }

 private:
  struct Times {
    absl::Duration cpu;
    absl::Duration stalled;
  };

  Times TimesOf(size_t thread) const {
    return {threads_[thread]->CpuTime(), threads_[thread]->StalledTime()};
  }
  bool HasBlockedThread(MonotonicTime now) const;
  void PauseWhileAThreadIsBlocked();
  MonotonicTime Review(const LoopThread& thread, MonotonicTime now) override;
  LoopThread& ThreadFor(const EventLoop& loop, size_t descriptors, LoopThread& current) override;

  const Clock& clock_;
  const bool adaptive_;
  // Loop i runs on thread i modulo `threads_in_use_`. The loops are destroyed first.
  std::vector<std::unique_ptr<LoopThread>> threads_;
  std::vector<std::unique_ptr<EventLoop>> loops_;
  std::atomic<int> threads_in_use_;
  std::atomic<int> paused_threads_{0};

  // Only the first thread accesses these fields.
  ThreadCountPolicy policy_;
  MonotonicTime observed_at_;
  std::vector<Times> times_;  // The times of each thread in use at `observed_at_`.
};

}  // namespace dohle::env
