#include "lib/env/posix/loop_thread.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <time.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/posix/shortage.h"

namespace dohle::env {
namespace {

// The maximum number of rounds of posted work between two checks of the descriptors and timers.
constexpr int kRoundsPerPoll = 8;
constexpr absl::Duration kMaxTimeBetweenPolls = absl::Microseconds(200);

constinit thread_local LoopThread* t_loop_thread = nullptr;

int MsUntil(MonotonicTime now, MonotonicTime when) {
  const int64_t ns = when.nanoseconds() - now.nanoseconds();
  if (ns <= 0) return 0;
  constexpr int64_t kMax = 60'000;
  return static_cast<int>(std::min((ns - 1) / 1'000'000 + 1, kMax));
}

}  // namespace

LoopThread::LoopThread(const Clock& clock, int index, Placement* placement)
    : clock_(clock), index_(index), placement_(placement) {
  const auto create = [this] {
    if (!epoll_.valid()) epoll_ = UniqueFd(::epoll_create1(EPOLL_CLOEXEC));
    if (!wake_.valid()) wake_ = UniqueFd(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    epoll_event event{};
    // In edge-triggered mode every write produces an event, so the eventfd's counter never needs to be read.
    event.events = EPOLLIN | EPOLLET;
    event.data.ptr = nullptr;
    return ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, wake_.get(), &event) == 0;
  };
  AwaitResource("create an event loop",
                "Raise the limit of open files (ulimit -n, fs.file-max) or fs.epoll.max_user_watches.",
                create);
}

LoopThread::~LoopThread() { Stop(); }

LoopThread* LoopThread::Current() { return t_loop_thread; }

void LoopThread::Add(EventLoop& loop) {
  loop.Attach(*this);
  loops_.push_back(&loop);
}

void LoopThread::Start() {
  DOHLE_CHECK(!stopping_.load() && !started_.exchange(true));
  const auto run = [](void* argument) -> void* {
    LoopThread& self = *static_cast<LoopThread*>(argument);
    ::pthread_setname_np(::pthread_self(), ("loop-" + std::to_string(self.index_)).c_str());
    clockid_t clock = -1;
    if (::pthread_getcpuclockid(::pthread_self(), &clock) == 0) self.cpu_clock_.store(clock);
    t_loop_thread = &self;
    self.Run();
    t_loop_thread = nullptr;
    return nullptr;
  };
  // std::thread would abort on a failure.
  AwaitResource("start a thread", kThreadLimitAdvice,
                [&] { return ::pthread_create(&thread_.emplace(), nullptr, run, this) == 0; });
}

void LoopThread::Stop() {
  DOHLE_CHECK(Current() != this);
  stopping_.store(true);
  Notify();
  if (thread_) ::pthread_join(*std::exchange(thread_, std::nullopt), nullptr);
  started_.store(false);
}

void LoopThread::Notify() {
  if (state_.exchange(State::kNotified) != State::kSleeping) return;
  const uint64_t one = 1;
  [[maybe_unused]] const ssize_t written = ::write(wake_.get(), &one, sizeof(one));
}

void LoopThread::RequestReview() {
  review_requested_.store(true);
  Notify();
}

absl::Duration LoopThread::CpuTime() const {
  const int clock = cpu_clock_.load(std::memory_order_relaxed);
  timespec time{};
  if (clock == -1 || ::clock_gettime(clock, &time) != 0) return absl::ZeroDuration();
  return absl::DurationFromTimespec(time);
}

absl::Duration LoopThread::StalledTime() const {
  return absl::Nanoseconds(stalled_ns_.load(std::memory_order_relaxed));
}

bool LoopThread::Register(int fd, EventLoop::Handler* handler) {
  epoll_event event{};
  event.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  event.data.ptr = handler;
  return ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0;
}

void LoopThread::Unregister(int fd, EventLoop::Handler* handler) {
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
  // The handler may be destroyed next, so remove its undelivered events from the current batch.
  for (int i = event_next_; i < event_count_; ++i) {
    if (events_[static_cast<size_t>(i)].data.ptr == handler)
      events_[static_cast<size_t>(i)].data.ptr = nullptr;
  }
}

void LoopThread::Run() {
  const int64_t min_stall_ns = absl::ToInt64Nanoseconds(kMinStall);
  turn_began_.store(clock_.Now(), std::memory_order_relaxed);
  while (!stopping_.load()) {
    RunPostedWork();
    MonotonicTime now = clock_.Now();
    for (EventLoop* loop : loops_) {
      if (loop->next_timer() > now) continue;
      loop->RunTimers(now);
      now = clock_.Now();
    }
    const int64_t turn_ns = now.nanoseconds() - turn_began().nanoseconds();
    turn_began_.store(MonotonicTime::Max(), std::memory_order_relaxed);
    if (turn_ns >= min_stall_ns) stalled_ns_.fetch_add(turn_ns, std::memory_order_relaxed);
    if (placement_ != nullptr && now >= next_review_) {
      Review(now);
      now = clock_.Now();
    }
    Poll(PollTimeoutMs(now));
  }
}

void LoopThread::RunPostedWork() {
  // A coroutine that yields in every round must not keep the sockets and timers waiting for all the rounds.
  // Most turns have only one round, and they do not read the clock.
  MonotonicTime deadline;
  for (int round = 0; round < kRoundsPerPoll && std::ranges::any_of(loops_, &EventLoop::has_work); ++round) {
    if (round == 1) deadline = clock_.Now() + kMaxTimeBetweenPolls;
    if (round > 1 && clock_.Now() >= deadline) break;
    for (EventLoop* loop : loops_) {
      if (loop->has_work()) loop->RunWork();
    }
  }
}

void LoopThread::Review(MonotonicTime now) {
  next_review_ = now + kReviewInterval;
  idle_review_ = std::max(placement_->Review(*this, now), next_review_);
  std::erase_if(loops_, [this](EventLoop* loop) {
    LoopThread& target = placement_->ThreadFor(*loop, loop->descriptors(), *this);
    if (&target == this) return false;
    loop->Detach();
    {
      const std::lock_guard<std::mutex> lock(target.mutex_);
      target.arriving_.push_back(loop);
    }
    // This makes the target adopt the loop, and check that the placement has not changed again.
    target.RequestReview();
    return true;
  });
}

int LoopThread::PollTimeoutMs(MonotonicTime now) const {
  MonotonicTime next = idle_review_;
  for (const EventLoop* loop : loops_) {
    if (loop->has_work()) return 0;
    next = std::min(next, loop->next_timer());
  }
  return next == MonotonicTime::Max() ? -1 : MsUntil(now, next);
}

void LoopThread::Poll(int timeout_ms) {
  State awake = State::kAwake;
  if (timeout_ms != 0 && !state_.compare_exchange_strong(awake, State::kSleeping)) timeout_ms = 0;
  const int count = ::epoll_wait(epoll_.get(), events_.data(), static_cast<int>(events_.size()), timeout_ms);
  DOHLE_CHECK(count >= 0 || errno == EINTR);
  turn_began_.store(clock_.Now(), std::memory_order_relaxed);
  // Other threads need not write to the eventfd while this thread delivers the events.
  State sleeping = State::kSleeping;
  state_.compare_exchange_strong(sleeping, State::kAwake);
  event_count_ = std::max(count, 0);
  for (event_next_ = 0; event_next_ < event_count_;) {
    const epoll_event& event = events_[static_cast<size_t>(event_next_++)];
    if (event.data.ptr != nullptr)
      EventLoop::Deliver(*static_cast<EventLoop::Handler*>(event.data.ptr), event.events);
  }
  event_next_ = event_count_ = 0;
  if (state_.exchange(State::kAwake) == State::kNotified) HandleNotification();
}

void LoopThread::HandleNotification() {
  if (review_requested_.exchange(false)) {
    next_review_ = MonotonicTime();
    const std::lock_guard<std::mutex> lock(mutex_);
    for (EventLoop* loop : std::exchange(arriving_, {})) Add(*loop);
  }
  // A loop that has just arrived may have posted to these loops from its previous thread. That work must be
  // collected before the loop runs again, because its later work bypasses the queue for other threads.
  for (EventLoop* loop : loops_) loop->CollectRemoteWork();
}

}  // namespace dohle::env
