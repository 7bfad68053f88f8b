#include "broker/server/metrics/busy_time.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::server {
namespace {

absl::Duration BusyProcessorTime(const env::ProcessorTimes& before, const env::ProcessorTimes& now,
                                 absl::Duration elapsed) {
  DOHLE_CHECK(now.cores > 0);
  absl::Duration busy = (now.used - before.used) / now.cores;
  for (const auto& [thread, runnable] : now.runnable_loops) {
    const auto earlier = before.runnable_loops.find(thread);
    if (earlier == before.runnable_loops.end()) continue;
    const absl::Duration excess = runnable - earlier->second - elapsed * BusyTime::kUnsaturatedLoopShare;
    busy = std::max(busy, excess / (1 - BusyTime::kUnsaturatedLoopShare));
  }
  return std::clamp(busy, absl::ZeroDuration(), elapsed);
}

absl::Duration BusyDiskTime(const std::vector<absl::Duration>& before, const std::vector<absl::Duration>& now,
                            absl::Duration elapsed) {
  absl::Duration busy;
  for (size_t i = 0; i < std::min(before.size(), now.size()); ++i) busy = std::max(busy, now[i] - before[i]);
  return std::min(busy, elapsed);
}

}  // namespace

BusyTime::Totals BusyTime::Observe(env::MonotonicTime now, ResourceTimes times) {
  if (!base_) base_ = Reading{now, times, {}};
  const absl::Duration elapsed = now - base_->at;
  DOHLE_CHECK(elapsed >= absl::ZeroDuration());
  const absl::Duration processor = BusyProcessorTime(base_->times.processor, times.processor, elapsed);
  const absl::Duration disk = BusyDiskTime(base_->times.disks, times.disks, elapsed);
  reported_ = {.processor = std::max(reported_.processor, base_->totals.processor + processor),
               .disk = std::max(reported_.disk, base_->totals.disk + disk)};
  if (elapsed >= kMinInterval) base_ = Reading{now, std::move(times), reported_};
  return reported_;
}

}  // namespace dohle::server
