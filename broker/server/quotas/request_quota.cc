#include "broker/server/quotas/request_quota.h"

#include <algorithm>
#include <utility>

namespace dohle::server {

void RequestQuota::Limit(QuotaKind kind, double per_second, std::shared_ptr<QuotaSensor> sensor) {
  Of(kind) = {per_second, std::move(sensor)};
}

void RequestQuota::Throttle(const Meter& meter, absl::Duration delay) {
  meter.sensor->CountThrottle(delay, clock_.Now());
  throttle_time_ = std::max(throttle_time_, delay);
}

void RequestQuota::ChargeProduce(size_t bytes) {
  const Meter& meter = Of(QuotaKind::kProduce);
  if (meter.sensor == nullptr) return;
  Throttle(meter, meter.sensor->Record(static_cast<double>(bytes), meter.limit, clock_.Now()));
}

void RequestQuota::ChargeRequestTime(absl::Duration busy) {
  const Meter meter = std::exchange(Of(QuotaKind::kRequestTime), {});
  if (meter.sensor == nullptr) return;
  const double percent_seconds = 100 * std::max(0.0, absl::ToDoubleSeconds(busy));
  // One slow request, for example during a stall of the disk, must not silence a client for long.
  Throttle(meter,
           std::min(windows_.length, meter.sensor->Record(percent_seconds, meter.limit, clock_.Now())));
}

int64_t RequestQuota::MaxFetchBytes() const {
  if (!IsLimited(QuotaKind::kFetch)) return INT32_MAX;
  const double seconds = absl::ToDoubleSeconds(std::max(1, windows_.count - 1) * windows_.length);
  const double bytes = meters_[static_cast<size_t>(QuotaKind::kFetch)].limit * seconds;
  return static_cast<int64_t>(std::min(bytes, double{INT32_MAX}));
}

bool RequestQuota::ChargeFetch(size_t bytes) {
  const Meter& meter = Of(QuotaKind::kFetch);
  if (meter.sensor != nullptr) {
    const double amount = throttle_time_ > absl::ZeroDuration() ? 0 : static_cast<double>(bytes);
    Throttle(meter, meter.sensor->RecordIfWithinLimit(amount, meter.limit, clock_.Now()));
  }
  return throttle_time_ == absl::ZeroDuration();
}

bool RequestQuota::ChargeMutation(int64_t partitions, bool strict) {
  const Meter& meter = Of(QuotaKind::kMutations);
  if (meter.sensor == nullptr) return true;
  const bool taken =
      meter.sensor->TakeTokens(static_cast<double>(partitions), meter.limit, strict, clock_.Now());
  if (!taken || !strict) throttles_mutations_ = true;
  return taken;
}

void RequestQuota::SettleMutations(int64_t failed_partitions) {
  const Meter& meter = Of(QuotaKind::kMutations);
  if (meter.sensor == nullptr) return;
  if (failed_partitions > 0)
    meter.sensor->TakeTokens(-static_cast<double>(failed_partitions), meter.limit, false, clock_.Now());
  if (throttles_mutations_) Throttle(meter, meter.sensor->BucketDelay(meter.limit, clock_.Now()));
}

}  // namespace dohle::server
