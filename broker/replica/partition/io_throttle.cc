#include "broker/replica/partition/io_throttle.h"

#include <algorithm>

namespace dohle::replica {
namespace {

constexpr double kUnlimitedBytesPerSecond = 1e15;
constexpr double kMaxSleepSeconds = 0.25;
constexpr double kMinSleepSeconds = 0.001;
constexpr double kStepsPerSecond = 10;
constexpr double kMinStepBytes = 4 << 10;
constexpr double kMaxStepBytes = 4 << 20;

}  // namespace

double IoThrottle::BytesPerSecond() const {
  const double rate = rate_ ? rate_() : -1;
  return rate >= 0 ? std::min(rate, kUnlimitedBytesPerSecond) : kUnlimitedBytesPerSecond;
}

uint64_t IoThrottle::step_bytes() const {
  return static_cast<uint64_t>(std::clamp(BytesPerSecond() / kStepsPerSecond, kMinStepBytes, kMaxStepBytes));
}

env::Task<bool> IoThrottle::Consume(uint64_t bytes) {
  // The throttle tracks the bytes that it has not waited for yet, instead of a deadline, so that a changed
  // rate also applies to those bytes.
  debt_bytes_ += static_cast<double>(bytes);
  while (!stopped()) {
    const double rate = BytesPerSecond();
    const env::MonotonicTime now = clock_.Now();
    // The elapsed time is capped, so that a task that was idle for long cannot continue with a large burst.
    const double elapsed_s = std::min(absl::ToDoubleSeconds(now - paid_until_), kMaxSleepSeconds);
    paid_until_ = now;
    debt_bytes_ = rate == kUnlimitedBytesPerSecond ? 0 : std::max(0.0, debt_bytes_ - rate * elapsed_s);
    if (debt_bytes_ == 0) co_return true;
    const double needed_s = rate == 0 ? kMaxSleepSeconds : debt_bytes_ / rate;
    co_await stop_.SleepFor(absl::Seconds(std::clamp(needed_s, kMinSleepSeconds, kMaxSleepSeconds)));
  }
  co_return false;
}

}  // namespace dohle::replica
