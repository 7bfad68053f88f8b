// ThreadPool implements env::BlockingPool. It starts threads on demand and ends them after 30 idle seconds,
// so an idle broker has no I/O threads. Work goes to the thread that became idle last. If the threads took turns, a
// trickle of work would keep all threads of an earlier burst alive. The class is thread-safe.
//
// A pool that has no thread and cannot start one borrows the reserve thread of the process, for one job at a time. The
// work therefore continues while the operating system refuses new threads, but the pools then wait for each other.
#pragma once

#include <pthread.h>

#include <condition_variable>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "lib/env/blocking_pool.h"

namespace dohle::env {

class ThreadPool : public BlockingPool {
 public:
  explicit ThreadPool(int max_threads) { pool_state_->max_threads = max_threads; }
  ~ThreadPool() override { Stop(); }

  // Starts the reserve thread unless it runs, and blocks until that is possible (see shortage.h). The thread never
  // ends, and receives no signals.
  static void StartReserve();

  void Submit(absl::AnyInvocable<void()> work) override;
  BlockingPool& Dedicated(const std::string& name, int max_threads) override;
  // Discards queued work and waits for running work to finish. Later submissions are discarded. Must not be
  // called on one of the pool's threads. Safe to call more than once.
  void Stop();
  // Works like Stop(), but waits only for the dedicated pools. Running work continues even after the pool is destroyed, so it must
  // not access objects that are destroyed together with the pool.
  void Abandon();

 private:
  // The state that the pool shares with its threads, which may outlive it.
  struct PoolState {
    std::mutex mutex;
    std::condition_variable thread_ended;
    std::deque<absl::AnyInvocable<void()>> queue;
    int max_threads = 0;
    int threads = 0;               // It includes the reserve thread while that runs a job of this pool.
    std::vector<pthread_t> ended;  // The threads that have exited and must be joined.
    // Each idle thread waits on its own entry, until the entry is removed. The newest entry is last.
    std::vector<std::shared_ptr<std::condition_variable>> idle;
    bool is_reserve = false;  // If true, an idle thread does not end.
    bool awaits_reserve =
        false;  // True while the reserve has a call of RunOnReserve() for this pool in its queue.
    bool stopping = false;
    bool abandoned = false;  // If true, exiting threads detach themselves.
  };
  static ThreadPool& Reserve();
  static void* ThreadMain(void* pool_state);
  static void Work(PoolState& pool_state);
  static void RunOnReserve(const std::shared_ptr<PoolState>& pool_state);
  // Runs the oldest job, during which it releases `lock`.
  static void RunNextJob(PoolState& pool_state, std::unique_lock<std::mutex>& lock);
  // The caller of these two functions must hold the mutex.
  static bool StartThread(const std::shared_ptr<PoolState>& pool_state);
  static void StartOrBorrowThread(const std::shared_ptr<PoolState>& pool_state);

  const std::shared_ptr<PoolState> pool_state_ = std::make_shared<PoolState>();
  std::map<std::string, std::unique_ptr<ThreadPool>> dedicated_;  // The mutex guards it.
};

}  // namespace dohle::env
