#include "lib/env/posix/thread_pool.h"

#include <pthread.h>
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/env/executor.h"
#include "lib/env/limited_log.h"
#include "lib/env/posix/free_memory.h"
#include "lib/env/posix/shortage.h"

namespace dohle::env {
namespace {

constexpr size_t kStackBytes = size_t{512} << 10;
constexpr std::chrono::seconds kIdleThreadTimeout{30};

}  // namespace

void ThreadPool::Submit(absl::AnyInvocable<void()> work) {
  PoolState& pool_state = *pool_state_;
  std::unique_lock<std::mutex> lock(pool_state.mutex);
  if (pool_state.stopping) return;
  pool_state.queue.push_back(std::move(work));
  if (!pool_state.idle.empty()) {
    // The woken thread often preempts this one, and other event loops would then wait for the mutex. After the unlock,
    // the work may finish and its owner may destroy the pool.
    const std::shared_ptr<std::condition_variable> wake = std::move(pool_state.idle.back());
    pool_state.idle.pop_back();
    lock.unlock();
    wake->notify_one();
    return;
  }
  if (pool_state.threads < pool_state.max_threads) StartOrBorrowThread(pool_state_);
}

// A pool can outlive its Env, so the reserve belongs to the process.
ThreadPool& ThreadPool::Reserve() {
  static ThreadPool& reserve = []() -> ThreadPool& {
    ThreadPool& pool = *new ThreadPool(1);
    pool.pool_state_->is_reserve = true;
    return pool;
  }();
  return reserve;
}

void ThreadPool::StartReserve() {
  const std::shared_ptr<PoolState>& state = Reserve().pool_state_;
  // The thread inherits the mask. It may be older than the PosixEnv that waits for SIGTERM.
  sigset_t all, before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  AwaitResource("start a thread", kThreadLimitAdvice, [&state] {
    const std::lock_guard<std::mutex> lock(state->mutex);
    return state->threads > 0 || StartThread(state);
  });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void ThreadPool::StartOrBorrowThread(const std::shared_ptr<PoolState>& pool_state) {
  if (StartThread(pool_state) || pool_state->is_reserve) return;
  // Other threads have no executor, so their lines would not be limited.
  if (Executor::Current() != nullptr)
    log::LimitedWarning("env", "Cannot start an I/O thread, so disk operations may be slow. {}",
                        kThreadLimitAdvice);
  if (pool_state->threads > 0 || std::exchange(pool_state->awaits_reserve, true)) return;
  Reserve().Submit([pool_state] { RunOnReserve(pool_state); });
}

void ThreadPool::RunOnReserve(const std::shared_ptr<PoolState>& pool_state) {
  std::unique_lock<std::mutex> lock(pool_state->mutex);
  pool_state->awaits_reserve = false;
  // The shortage may have ended while this call was waiting.
  if (pool_state->threads > 0 || pool_state->queue.empty() || StartThread(pool_state)) return;
  ++pool_state->threads;
  RunNextJob(*pool_state, lock);
  --pool_state->threads;
  pool_state->thread_ended.notify_all();
  // The other pools get their turns first.
  if (pool_state->threads == 0 && !pool_state->queue.empty()) StartOrBorrowThread(pool_state);
}

BlockingPool& ThreadPool::Dedicated(const std::string& name, int max_threads) {
  const std::lock_guard<std::mutex> lock(pool_state_->mutex);
  if (pool_state_->stopping) return *this;
  std::unique_ptr<ThreadPool>& pool = dedicated_[name];
  if (pool == nullptr) pool = std::make_unique<ThreadPool>(max_threads);
  return *pool;
}

bool ThreadPool::StartThread(const std::shared_ptr<PoolState>& pool_state) {
  for (const pthread_t ended : std::exchange(pool_state->ended, {})) pthread_join(ended, nullptr);
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_t thread{};
  auto argument = std::make_unique<std::shared_ptr<PoolState>>(pool_state);
  const int error = pthread_create(&thread, &attributes, &ThreadPool::ThreadMain, argument.get());
  pthread_attr_destroy(&attributes);
  if (error != 0) return false;
  static_cast<void>(argument.release());  // The new thread owns the pointer.
  ++pool_state->threads;
  return true;
}

void ThreadPool::RunNextJob(PoolState& pool_state, std::unique_lock<std::mutex>& lock) {
  absl::AnyInvocable<void()> work = std::move(pool_state.queue.front());
  pool_state.queue.pop_front();
  lock.unlock();
  work();
  work = nullptr;
  lock.lock();
}

void* ThreadPool::ThreadMain(void* pool_state) {
  ::pthread_setname_np(::pthread_self(), "io");
  const std::unique_ptr<std::shared_ptr<PoolState>> own(static_cast<std::shared_ptr<PoolState>*>(pool_state));
  Work(**own);
  TrimThreadHeap();
  return nullptr;
}

void ThreadPool::Work(PoolState& pool_state) {
  const auto wake = std::make_shared<std::condition_variable>();
  const auto is_wanted = [&] { return std::ranges::count(pool_state.idle, wake) == 0; };
  std::chrono::steady_clock::time_point next_trim;
  std::unique_lock<std::mutex> lock(pool_state.mutex);
  while (!pool_state.stopping) {
    if (pool_state.queue.empty()) {
      const auto now = std::chrono::steady_clock::now();
      // A thread that gets small jobs never ends, and would keep the memory of one large job forever.
      if (now >= next_trim) {
        next_trim = now + kHeapTrimInterval;
        lock.unlock();
        TrimThreadHeap();
        lock.lock();
        continue;
      }
      pool_state.idle.push_back(wake);
      if (wake->wait_until(lock, now + kIdleThreadTimeout, is_wanted)) continue;
      std::erase(pool_state.idle, wake);
      if (pool_state.is_reserve) continue;
      break;
    }
    RunNextJob(pool_state, lock);
  }
  --pool_state.threads;
  if (pool_state.abandoned) {
    pthread_detach(pthread_self());
  } else {
    pool_state.ended.push_back(pthread_self());
  }
  pool_state.thread_ended.notify_all();
}

void ThreadPool::Stop() {
  std::deque<absl::AnyInvocable<void()>> dropped;
  std::unique_lock<std::mutex> lock(pool_state_->mutex);
  pool_state_->stopping = true;
  dropped.swap(pool_state_->queue);
  for (const auto& wake : std::exchange(pool_state_->idle, {})) wake->notify_one();
  pool_state_->thread_ended.wait(lock, [&] { return pool_state_->threads == 0 || pool_state_->abandoned; });
  const std::vector<pthread_t> ended = std::exchange(pool_state_->ended, {});
  lock.unlock();
  for (const pthread_t thread : ended) pthread_join(thread, nullptr);
  // The map no longer changes, because `stopping` is set.
  for (const auto& [name, pool] : dedicated_) pool->Stop();
}

void ThreadPool::Abandon() {
  {
    const std::lock_guard<std::mutex> lock(pool_state_->mutex);
    pool_state_->abandoned = true;
  }
  Stop();
}

}  // namespace dohle::env
