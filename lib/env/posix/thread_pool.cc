#include "lib/env/posix/thread_pool.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/posix/free_memory.h"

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
  if (pool_state.threads >= max_threads_) return;
  JoinEnded();
  if (!StartThread()) {
    log::Warning(
        "env",
        "Cannot start another I/O thread while {} are running. Raise the limit of processes (ulimit -u).",
        pool_state.threads);
    DOHLE_CHECK(pool_state.threads > 0);  // Without any thread, the work would never run.
  }
}

BlockingPool& ThreadPool::Dedicated(const std::string& name, int max_threads) {
  const std::lock_guard<std::mutex> lock(pool_state_->mutex);
  if (pool_state_->stopping) return *this;
  std::unique_ptr<ThreadPool>& pool = dedicated_[name];
  if (pool == nullptr) pool = std::make_unique<ThreadPool>(max_threads);
  return *pool;
}

bool ThreadPool::StartThread() {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_t thread{};
  auto pool_state = std::make_unique<std::shared_ptr<PoolState>>(pool_state_);
  const int error = pthread_create(&thread, &attributes, &ThreadPool::ThreadMain, pool_state.get());
  pthread_attr_destroy(&attributes);
  if (error != 0) return false;
  static_cast<void>(pool_state.release());  // The new thread owns the pointer.
  ++pool_state_->threads;
  return true;
}

void ThreadPool::JoinEnded() {
  for (const pthread_t thread : pool_state_->ended) pthread_join(thread, nullptr);
  pool_state_->ended.clear();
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
      break;
    }
    absl::AnyInvocable<void()> work = std::move(pool_state.queue.front());
    pool_state.queue.pop_front();
    lock.unlock();
    work();
    work = nullptr;
    lock.lock();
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
