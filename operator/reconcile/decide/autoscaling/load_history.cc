#include "operator/reconcile/decide/autoscaling/load_history.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "lib/base/check.h"

namespace dohle::reconcile::autoscaling {
namespace {

constexpr double kSaturatedShare = 0.93;
constexpr int64_t kCapacityWindowMs =
    15'000;  // A shorter peak of the traffic may be an error of the measurement.
constexpr int64_t kDiskLimitMemoryMs = 24 * 3'600'000;
constexpr double kReplayMemoryMs = 600'000;
// The share of the writes in the client traffic always fluctuates. Reads count as a backlog only if that
// share has fallen below its usual value by this factor.
constexpr double kWriteShareMargin = 1.25;
// These two lower bounds keep the share of the writes meaningful if the cluster is idle or has only
// consumers.
constexpr double kIdleBytesPerSecond = 1000, kMinWriteShare = 0.02;

}  // namespace

double LoadHistory::LastingShare(double bytes_in, double bytes_out, int64_t passed_ms) {
  const double share = std::max(
      (bytes_in + kIdleBytesPerSecond) / (bytes_in + bytes_out + 2 * kIdleBytesPerSecond), kMinWriteShare);
  const double usual = usual_write_share_.value_or(share);
  usual_write_share_ = share + (usual - share) * std::exp(-static_cast<double>(passed_ms) / kReplayMemoryMs);
  return kWriteShareMargin * share >= usual ? 1 : share / usual;
}

void LoadHistory::Add(int64_t time_ms, const std::vector<Usage>& activity,
                      const std::vector<BrokerReading>& readings, bool copying, int64_t keep_ms) {
  DOHLE_CHECK(!activity.empty());
  usage_ = std::ranges::max(activity, {}, [](const Usage& usage) { return usage.demand / usage.brokers; });
  if (usage_.demand > usage_.brokers) last_overload_ = usage_;
  double busiest = 0, bytes_in = 0, bytes_out = 0;
  bool saturated = false;
  for (const Usage& usage : activity) {
    busiest = std::max(busiest, usage.busiest / usage.target);
    saturated = saturated || (usage.resource->saturates && usage.busiest >= kSaturatedShare);
  }
  for (const BrokerReading& reading : readings) {
    bytes_in += reading.bytes_in_per_second.value_or(0);
    bytes_out += reading.bytes_out_per_second.value_or(0);
  }
  const int64_t from_ms = std::exchange(last_ms_, time_ms).value_or(time_ms);
  const int64_t passed_ms = time_ms - from_ms;
  if (passed_ms >= kMaxObservationGapMs) return saturation_.reset();

  const double traffic = bytes_in + bytes_out;
  double demand = usage_.demand;
  if (!copying) demand_per_byte_ = demand / (traffic + kIdleBytesPerSecond);
  if (demand_per_byte_) demand = std::min(demand, *demand_per_byte_ * (traffic + kIdleBytesPerSecond));
  lasting_share_ = LastingShare(bytes_in, bytes_out, passed_ms);
  demand *= lasting_share_;
  for (RateHistory* history : {&demand_, &busiest_, &traffic_}) history->set_keep_ms(keep_ms);
  demand_.Add(from_ms, time_ms, demand);
  busiest_.Add(from_ms, time_ms, busiest * lasting_share_);
  traffic_.Add(from_ms, time_ms, traffic * lasting_share_);
  if (disk_limit_ && time_ms - disk_limit_->time_ms > kDiskLimitMemoryMs) disk_limit_.reset();
  const double per_broker = traffic / usage_.reporting;
  if (disk_limit_) disk_limit_->bytes_per_second = std::max(disk_limit_->bytes_per_second, per_broker);
  if (!saturated || has_replay()) return saturation_.reset();
  if (saturation_ && !copying && usage_.resource->metric == kDiskBusyMetric && usage_.mean > kBusyTarget)
    disk_limit_ = {std::max(disk_limit_.value_or(DiskLimit()).bytes_per_second, per_broker), time_ms};
  if (!saturation_) saturation_ = Saturation{from_ms};
  saturation_->demand_ms += demand * static_cast<double>(passed_ms);
  saturation_->most_traffic =
      std::max(saturation_->most_traffic, traffic_.Mean(time_ms - kCapacityWindowMs, time_ms).value_or(0));
}

double LoadHistory::DiskDemand(double traffic) const {
  return disk_limit_ ? traffic / (kBusyTarget * disk_limit_->bytes_per_second + kIdleBytesPerSecond) : 0;
}

}  // namespace dohle::reconcile::autoscaling
