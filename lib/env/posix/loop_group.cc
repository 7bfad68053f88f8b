#include "lib/env/posix/loop_group.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/time/clock.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::env {

void ThreadCountPolicy::Observe(std::span<const double> utilizations, absl::Duration elapsed) {
  DOHLE_CHECK(std::ssize(utilizations) == threads_);
  const int half = (threads_ + 1) / 2;
  bool calm = true;
  for (int i = 0; i < half; ++i) {
    const double merged = utilizations[static_cast<size_t>(i)] +
                          (i + half < threads_ ? utilizations[static_cast<size_t>(i + half)] : 0);
    calm = calm && merged < kCalmUtilization;
  }
  calm_for_ = calm ? calm_for_ + elapsed : absl::ZeroDuration();
  const bool settling = settling_for_ > absl::ZeroDuration();
  if (settling) settling_for_ -= elapsed;
  if (!settling && std::ranges::max(utilizations) > kBusyUtilization)
    threads_ = std::min(2 * threads_, max_threads_);
  if (calm_for_ < kCalmPeriod || threads_ == 1) return;
  threads_ = half;
  calm_for_ = absl::ZeroDuration();
  settling_for_ = kSettlingPeriod;
}

LoopGroup::LoopGroup(const Clock& clock, int loops, bool adaptive, int first_index)
    : clock_(clock),
      adaptive_(adaptive),
      threads_in_use_(adaptive ? 1 : loops),
      policy_(loops),
      observed_at_(clock.Now()),
      times_(1) {
  DOHLE_CHECK(loops > 0);
  Placement* const placement = loops > 1 ? this : nullptr;
  for (int i = 0; i < loops; ++i) {
    LoopThread& thread =
        *threads_.emplace_back(std::make_unique<LoopThread>(clock, first_index + i, placement));
    EventLoop& loop = *loops_.emplace_back(std::make_unique<EventLoop>(clock, thread));
    (adaptive ? *threads_.front() : thread).Add(loop);
  }
}

LoopGroup::~LoopGroup() { Stop(); }

void LoopGroup::Start() {
  for (const auto& thread : threads_) thread->Start();
}

void LoopGroup::Stop() {
  for (const auto& thread : threads_) thread->Stop();
}

bool LoopGroup::HasBlockedThread(MonotonicTime now) const {
  return std::ranges::any_of(threads_, [now](const auto& thread) {
    const MonotonicTime began = thread->turn_began();
    return began < now && now - began >= kMaxTurn;
  });
}

// The caller is between two turns, so no other thread takes it for a blocked one.
void LoopGroup::PauseWhileAThreadIsBlocked() {
  if (paused_threads_++ == 0) {
    log::Warning("env",
                 "An event loop has been blocked for {} seconds, probably by a disk. All loops pause until "
                 "it continues.",
                 absl::ToInt64Seconds(kMaxTurn));
  }
  while (HasBlockedThread(clock_.Now())) absl::SleepFor(LoopThread::kReviewInterval);
  --paused_threads_;
}

MonotonicTime LoopGroup::Review(const LoopThread& thread, MonotonicTime now) {
  if (HasBlockedThread(now)) PauseWhileAThreadIsBlocked();
  if (!adaptive_ || &thread != threads_.front().get()) return MonotonicTime::Max();
  if (const absl::Duration elapsed = now - observed_at_; elapsed >= LoopThread::kReviewInterval) {
    observed_at_ = now;
    absl::InlinedVector<double, 16> utilizations;
    for (size_t i = 0; i < times_.size(); ++i) {
      const Times before = std::exchange(times_[i], TimesOf(i));
      const absl::Duration used = std::max(times_[i].cpu - before.cpu, times_[i].stalled - before.stalled);
      utilizations.push_back(absl::FDivDuration(used, elapsed));
    }
    policy_.Observe(utilizations, elapsed);
    const auto wanted = static_cast<size_t>(policy_.threads());
    for (size_t i = times_.size(); i < wanted; ++i) times_.push_back(TimesOf(i));
    times_.resize(wanted);
    if (threads_in_use_.exchange(policy_.threads()) != policy_.threads()) {
      for (size_t i = 1; i < threads_.size(); ++i) threads_[i]->RequestReview();
    }
  }
  // The first thread must notice the load of the others even if it has no work itself.
  return policy_.threads() > 1 ? now + LoopThread::kReviewInterval : MonotonicTime::Max();
}

LoopThread& LoopGroup::ThreadFor(const EventLoop& loop, size_t descriptors, LoopThread& current) {
  const auto index = static_cast<size_t>(std::ranges::find(loops_, &loop, &std::unique_ptr<EventLoop>::get) -
                                         loops_.begin());
  LoopThread& own = *threads_[index];
  if (descriptors > (&current == &own ? kMaxMovedDescriptors : 2 * kMaxMovedDescriptors)) return own;
  return *threads_[index % static_cast<size_t>(threads_in_use_.load())];
}

}  // namespace dohle::env
