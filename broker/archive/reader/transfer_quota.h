// Limits the rate of a broker's uploads or downloads, and measures how long they wait for it (KIP-956).
#pragma once

#include <utility>

#include "broker/metadata/log/recent_latency.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/io_throttle.h"

namespace dohle::archive {

// The arguments, the methods and the rules for threads are those of replica::IoThrottle.
class TransferQuota {
 public:
  TransferQuota(const env::Clock& clock, replica::IoThrottle::Rate rate)
      : clock_(clock), throttle_(clock, std::move(rate)) {}

  env::Task<bool> Consume(uint64_t bytes) {
    const env::MonotonicTime began = clock_.Now();
    const bool allowed = co_await throttle_.Consume(bytes);
    auto updated = std::make_shared<metadata::RecentLatency>(waits());
    updated->RecordSample(clock_.WallTimeMs(), absl::ToDoubleMilliseconds(clock_.Now() - began));
    waits_.Set(std::move(updated));
    co_return allowed;
  }
  void Stop() { throttle_.Stop(); }
  bool stopped() const { return throttle_.stopped(); }

  // Returns the durations of the recent calls of Consume(). Query the result with the time on the wall clock.
  metadata::RecentLatency waits() const { return *waits_.Current(); }

 private:
  const env::Clock& clock_;
  replica::IoThrottle throttle_;
  metadata::Published<metadata::RecentLatency> waits_;
};

}  // namespace dohle::archive
