#include "lib/env/posix/event_loop.h"

#include <cerrno>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/limited_log.h"
#include "lib/env/posix/loop_thread.h"
#include "lib/env/posix/shortage.h"

namespace dohle::env {
namespace {

constexpr size_t kItemsKept = 1024;  // The largest capacity that a queue retains after a burst.

}  // namespace

EventLoop::~EventLoop() { DiscardPendingWork(); }

void EventLoop::Push(Item item) {
  // Loops that share a thread need no lock. Only that thread can have stored its own address in `thread_`.
  const LoopThread* const caller = LoopThread::Current();
  if (caller != nullptr && caller == thread_.load(std::memory_order_relaxed)) {
    local_.push_back(std::move(item));
    return;
  }
  LoopThread* thread = nullptr;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (dead()) return;
    remote_.push_back(std::move(item));
    thread = thread_.load(std::memory_order_relaxed);
  }
  if (thread != nullptr) thread->Notify();
}

void EventLoop::Post(absl::AnyInvocable<void()> work) { Push({nullptr, std::move(work)}); }
void EventLoop::Resume(std::coroutine_handle<> coroutine) { Push({coroutine, nullptr}); }

TimerId EventLoop::RunAfter(absl::Duration delay, absl::AnyInvocable<void()> work) {
  if (dead()) return kNoTimer;
  DOHLE_CHECK(Current() == this);
  return timers_.Add(clock_.Now() + delay, std::move(work));
}

void EventLoop::Cancel(TimerId timer) {
  DOHLE_CHECK(Current() == this || dead());
  timers_.Cancel(timer);
}

absl::Duration EventLoop::BusyTime() const { return own_thread_.CpuTime(); }

bool EventLoop::Watch(int fd, Handler* handler) {
  DOHLE_CHECK(Current() == this || !own_thread_.started());
  handler->watching_loop_ = this;
  LoopThread* const thread = thread_.load(std::memory_order_relaxed);
  if (thread != nullptr && !Register(*thread, fd, handler)) return false;
  handlers_[fd] = handler;
  return true;
}

void EventLoop::Unwatch(int fd, Handler* handler) {
  DOHLE_CHECK(Current() == this || !own_thread_.started());
  handlers_.erase(fd);
  postponed_.erase(fd);
  if (LoopThread* const thread = thread_.load(std::memory_order_relaxed)) thread->Unregister(fd, handler);
}

bool EventLoop::Register(LoopThread& thread, int fd, Handler* handler) {
  if (thread.Register(fd, handler)) return true;
  if (errno != ENOSPC && errno != ENOMEM) return false;
  postponed_.insert(fd);
  if (!std::exchange(has_retry_timer_, true))
    timers_.Add(clock_.Now() + kShortageRetryInterval, [this] { RegisterPostponed(); });
  return true;
}

void EventLoop::RegisterPostponed() {
  has_retry_timer_ = false;
  LoopThread& thread = *thread_.load(std::memory_order_relaxed);
  for (const int fd : std::exchange(postponed_, {})) Register(thread, fd, handlers_.at(fd));
  if (postponed_.empty()) return;
  log::LimitedWarning("env",
                      "{} connections must wait, because the kernel refuses to watch them. Raise "
                      "fs.epoll.max_user_watches, or free memory.",
                      postponed_.size());
}

void EventLoop::Attach(LoopThread& thread) {
  // A new registration reports the current state of its descriptor, so no event is lost during a move. The kernel
  // has accepted each descriptor before, so only a shortage can make it fail.
  for (const auto& [fd, handler] : handlers_) Register(thread, fd, handler);
  const std::lock_guard<std::mutex> lock(mutex_);
  thread_.store(&thread, std::memory_order_relaxed);
}

void EventLoop::Detach() {
  postponed_.clear();
  for (const auto& [fd, handler] : handlers_)
    thread_.load(std::memory_order_relaxed)->Unregister(fd, handler);
  const std::lock_guard<std::mutex> lock(mutex_);
  thread_.store(nullptr, std::memory_order_relaxed);
}

void EventLoop::CollectRemoteWork() {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (local_.empty()) return local_.swap(remote_);
  for (Item& item : remote_) local_.push_back(std::move(item));
  remote_.clear();
}

void EventLoop::RunWork() {
  SetCurrent(this);
  running_.swap(local_);
  for (Item& item : running_) {
    if (item.coroutine) {
      item.coroutine.resume();
    } else {
      std::exchange(item.work, nullptr)();
    }
  }
  running_.clear();
  if (running_.capacity() > kItemsKept) running_.shrink_to_fit();
}

void EventLoop::RunTimers(MonotonicTime now) {
  SetCurrent(this);
  while (timers_.Next() <= now) timers_.Take()();
}

void EventLoop::Deliver(Handler& handler, uint32_t epoll_events) {
  SetCurrent(handler.watching_loop_);
  handler.OnEvents(epoll_events);
}

void EventLoop::DiscardPendingWork() {
  std::vector<Item> dropped;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    dead_.store(true, std::memory_order_relaxed);
    dropped.swap(remote_);
  }
  timers_.Clear();
  DestroySpawnedTasks();
  dropped.clear();
  local_.clear();
  running_.clear();
}

}  // namespace dohle::env
