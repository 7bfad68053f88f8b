#include "lib/env/posix/thread_pool.h"

#include <pthread.h>

#include <chrono>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::env {
namespace {

constexpr size_t kStackBytes = size_t{512} << 10;
constexpr std::chrono::seconds kIdleLife{30};

}  // namespace

void ThreadPool::Submit(absl::AnyInvocable<void()> work) {
  Crew& crew = *crew_;
  const std::lock_guard<std::mutex> lock(crew.mutex);
  if (crew.stopping) return;
  crew.queue.push_back(std::move(work));
  if (static_cast<size_t>(crew.idle) >= crew.queue.size() || crew.threads >= max_threads_) {
    crew.work_or_stop.notify_one();
    return;
  }
  JoinEnded();
  if (!StartThread()) {
    log::Warning(
        "env",
        "Cannot start another I/O thread while {} are running. Raise the limit of processes (ulimit -u).",
        crew.threads);
    DOHLE_CHECK(crew.threads > 0);  // Without any thread, the work would never run.
  }
}

bool ThreadPool::StartThread() {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_t thread{};
  auto crew = std::make_unique<std::shared_ptr<Crew>>(crew_);
  const int error = pthread_create(&thread, &attributes, &ThreadPool::ThreadMain, crew.get());
  pthread_attr_destroy(&attributes);
  if (error != 0) return false;
  static_cast<void>(crew.release());  // The new thread owns the pointer.
  ++crew_->threads;
  return true;
}

void ThreadPool::JoinEnded() {
  for (const pthread_t thread : crew_->ended) pthread_join(thread, nullptr);
  crew_->ended.clear();
}

void* ThreadPool::ThreadMain(void* crew) {
  ::pthread_setname_np(::pthread_self(), "io");
  const std::unique_ptr<std::shared_ptr<Crew>> own(static_cast<std::shared_ptr<Crew>*>(crew));
  Work(**own);
  return nullptr;
}

void ThreadPool::Work(Crew& crew) {
  std::unique_lock<std::mutex> lock(crew.mutex);
  while (!crew.stopping) {
    if (crew.queue.empty()) {
      ++crew.idle;
      const bool wanted =
          crew.work_or_stop.wait_for(lock, kIdleLife, [&] { return crew.stopping || !crew.queue.empty(); });
      --crew.idle;
      if (!wanted) break;
      continue;
    }
    absl::AnyInvocable<void()> work = std::move(crew.queue.front());
    crew.queue.pop_front();
    lock.unlock();
    work();
    work = nullptr;
    lock.lock();
  }
  --crew.threads;
  if (crew.abandoned) {
    pthread_detach(pthread_self());
  } else {
    crew.ended.push_back(pthread_self());
  }
  crew.thread_ended.notify_all();
}

void ThreadPool::Stop() {
  std::deque<absl::AnyInvocable<void()>> dropped;
  std::unique_lock<std::mutex> lock(crew_->mutex);
  crew_->stopping = true;
  dropped.swap(crew_->queue);
  crew_->work_or_stop.notify_all();
  crew_->thread_ended.wait(lock, [&] { return crew_->threads == 0 || crew_->abandoned; });
  const std::vector<pthread_t> ended = std::exchange(crew_->ended, {});
  lock.unlock();
  for (const pthread_t thread : ended) pthread_join(thread, nullptr);
}

void ThreadPool::Abandon() {
  {
    const std::lock_guard<std::mutex> lock(crew_->mutex);
    crew_->abandoned = true;
  }
  Stop();
}

}  // namespace dohle::env
