#include "broker/server/quotas/quota_sensor.h"

namespace dohle::server {

absl::Duration QuotaSensor::Record(double amount, double limit, env::MonotonicTime now) {
  const MutexLock lock(mutex_);
  rate_.Record(amount, now);
  return rate_.Delay(limit, now);
}

absl::Duration QuotaSensor::RecordIfWithinLimit(double amount, double limit, env::MonotonicTime now) {
  const MutexLock lock(mutex_);
  rate_.Record(amount, now);
  const absl::Duration delay = rate_.Delay(limit, now);
  if (delay > absl::ZeroDuration()) rate_.Record(-amount, now);
  return delay;
}

bool QuotaSensor::TakeTokens(double amount, double limit, bool strict, env::MonotonicTime now) {
  const MutexLock lock(mutex_);
  bucket_limit_ = limit;
  if (strict && bucket_.Tokens(limit, now) < 0) return false;
  bucket_.Take(amount, limit, now);
  rate_.Record(amount, now);
  return true;
}

absl::Duration QuotaSensor::BucketDelay(double limit, env::MonotonicTime now) const {
  const MutexLock lock(mutex_);
  return bucket_.Delay(limit, now);
}

void QuotaSensor::CountThrottle(absl::Duration delay, env::MonotonicTime now) {
  if (delay <= absl::ZeroDuration()) return;
  const MutexLock lock(mutex_);
  throttled_ms_.Record(absl::ToDoubleMilliseconds(delay), now);
  throttles_.Record(1, now);
}

QuotaSensor::Reading QuotaSensor::Read(env::MonotonicTime now) const {
  const MutexLock lock(mutex_);
  const double throttles = throttles_.PerSecond(now);
  return {rate_.PerSecond(now), bucket_.Tokens(bucket_limit_, now),
          throttles > 0 ? throttled_ms_.PerSecond(now) / throttles : 0};
}

}  // namespace dohle::server
