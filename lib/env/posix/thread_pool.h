// ThreadPool implements env::BlockingPool. It starts threads on demand and ends them after 30 idle seconds,
// so an idle broker has no I/O threads. Work goes to the thread that became idle last. If the threads took turns, a
// trickle of work would keep all threads of an earlier burst alive. The class is thread-safe.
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
  explicit ThreadPool(int max_threads) : max_threads_(max_threads) {}
  ~ThreadPool() override { Stop(); }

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
    int threads = 0;
    std::vector<pthread_t> ended;  // The threads that have exited and must be joined.
    // Each idle thread waits on its own entry, until the entry is removed. The newest entry is last.
    std::vector<std::shared_ptr<std::condition_variable>> idle;
    bool stopping = false;
    bool abandoned = false;  // If true, exiting threads detach themselves.
  };
  static void* ThreadMain(void* pool_state);
  static void Work(PoolState& pool_state);
  // The caller of these two methods must hold the mutex.
  bool StartThread();
  void JoinEnded();

  const int max_threads_;
  const std::shared_ptr<PoolState> pool_state_ = std::make_shared<PoolState>();
  std::map<std::string, std::unique_ptr<ThreadPool>> dedicated_;  // The mutex guards it.
};

}  // namespace dohle::env
