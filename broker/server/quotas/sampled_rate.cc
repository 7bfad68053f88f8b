#include "broker/server/quotas/sampled_rate.h"

#include <algorithm>
#include <cmath>

namespace dohle::server {
namespace {

// Rounds to what the field throttle_time_ms can hold.
absl::Duration ToDelay(double seconds) {
  return absl::Milliseconds(std::llround(std::clamp(seconds * 1000, 0.0, double{INT32_MAX})));
}

}  // namespace

void SampledRate::Record(double amount, env::MonotonicTime now) {
  if (samples_.empty() || (amount >= 0 && now - samples_.back().began >= windows_.length)) {
    // One more sample than there are windows is kept, because the oldest one overlaps the measured period.
    if (samples_.size() > static_cast<size_t>(windows_.count)) samples_.erase(samples_.begin());
    samples_.push_back({now, now, 0});
  }
  samples_.back().amount += amount;
  samples_.back().last_used = now;
}

SampledRate::Total SampledRate::Sum(env::MonotonicTime now) const {
  Total total{0, absl::ZeroDuration()};
  for (const Sample& sample : samples_) {
    if (now - sample.last_used >= windows_.count * windows_.length) continue;
    total.amount += sample.amount;
    total.span = std::max(total.span, now - sample.began);
  }
  // Windows that have not passed yet count as empty, so that a client's first request is not a huge rate.
  const int64_t missing = windows_.count - 1 - total.span / windows_.length;
  if (missing > 0) total.span += missing * windows_.length;
  total.span = std::max(total.span, absl::Milliseconds(1));
  return total;
}

double SampledRate::PerSecond(env::MonotonicTime now) const {
  const Total total = Sum(now);
  return total.amount / absl::ToDoubleSeconds(total.span);
}

absl::Duration SampledRate::Delay(double limit, env::MonotonicTime now) const {
  const Total total = Sum(now);
  return ToDelay(total.amount / limit - absl::ToDoubleSeconds(total.span));
}

void TokenBucket::Take(double amount, double limit, env::MonotonicTime now) {
  tokens_ = Tokens(limit, now) - amount;
  updated_ = now;
}

double TokenBucket::Tokens(double limit, env::MonotonicTime now) const {
  return std::min(burst_seconds_ * limit, tokens_ + limit * absl::ToDoubleSeconds(now - updated_));
}

absl::Duration TokenBucket::Delay(double limit, env::MonotonicTime now) const {
  return ToDelay(-Tokens(limit, now) / limit);
}

}  // namespace dohle::server
