// Measures one kind of usage for the clients that share a limit. The limit is an argument of each call, so a
// changed quota applies to the usage that has already been recorded. The class is thread-safe.
#pragma once

#include "broker/server/quotas/sampled_rate.h"
#include "lib/base/mutex.h"

namespace dohle::server {

class QuotaSensor {
 public:
  explicit QuotaSensor(SamplingWindows windows)
      : rate_(windows), bucket_(windows), throttled_ms_(windows), throttles_(windows) {}

  // Records `amount`, and returns the delay that the resulting rate requires.
  absl::Duration Record(double amount, double limit, env::MonotonicTime now);
  // Like Record(), but the amount does not count if the delay is positive.
  absl::Duration RecordIfWithinLimit(double amount, double limit, env::MonotonicTime now);

  // Takes tokens from the bucket, or returns them if `amount` is negative. If `strict` is true and the bucket
  // is already overdrawn, the function takes nothing and returns false.
  bool TakeTokens(double amount, double limit, bool strict, env::MonotonicTime now);
  absl::Duration BucketDelay(double limit, env::MonotonicTime now) const;

  // Counts a delay that was imposed on a client, for the metrics.
  void CountThrottle(absl::Duration delay, env::MonotonicTime now);

  struct Reading {
    double per_second;
    double tokens;
    double mean_throttle_ms;  // The mean of the delays that were counted during the sampling windows.
  };
  Reading Read(env::MonotonicTime now) const;

 private:
  mutable Mutex mutex_;
  SampledRate rate_ ABSL_GUARDED_BY(mutex_);
  TokenBucket bucket_ ABSL_GUARDED_BY(mutex_);
  double bucket_limit_ ABSL_GUARDED_BY(mutex_) = 0;  // The limit of the last call of TakeTokens().
  SampledRate throttled_ms_ ABSL_GUARDED_BY(mutex_);
  SampledRate throttles_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
