#include "broker/replica/repair/log_scrubber.h"

#include <memory>
#include <vector>

#include "broker/replica/repair/key_scan.h"
#include "broker/replica/repair/log_verification.h"
#include "lib/base/log.h"
#include "lib/env/time_slice.h"

namespace dohle::replica {
namespace {

// Shorter passes are repeated so often that they would fill the log.
constexpr absl::Duration kLongPass = absl::Minutes(10);
constexpr double kKeyScanRateFactor = 4;
// FindKeys() returns after this time, so that its next call includes the partitions that have a new leader.
constexpr absl::Duration kMaxKeyScanTime = absl::Minutes(1);

}  // namespace

LogScrubber::LogScrubber(env::Env& env, const PartitionRegistry& partitions, IoThrottle::Rate rate)
    : env_(env),
      partitions_(partitions),
      throttle_(env.clock, rate),
      key_throttle_(env.clock, [rate] { return rate ? kKeyScanRateFactor * rate() : -1.0; }) {}

env::Task<void> LogScrubber::FindKeys() {
  const env::MonotonicTime started = env_.clock.Now();
  std::vector<std::shared_ptr<Partition>> pending = partitions_.All();
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  // The partitions take turns, so that a long log does not delay the short gaps that a restart leaves.
  while (!pending.empty() && env_.clock.Now() - started < kMaxKeyScanTime && !key_throttle_.paused()) {
    for (std::shared_ptr<Partition>& partition : pending) {
      if (key_throttle_.stopped()) co_return;
      if (slice.IsOver()) co_await slice.Pause();
      const bool advanced = co_await ScanForKeys(*partition, env_.blocking_pool, key_throttle_);
      if (!advanced) partition = nullptr;
    }
    std::erase(pending, nullptr);
  }
}

env::Task<void> LogScrubber::ScrubAll() {
  if (throttle_.paused()) co_return;
  const env::MonotonicTime started = env_.clock.Now();
  const uint64_t bytes_before = verified_bytes_;
  // A pass can take days, and it must not keep deleted partitions alive.
  std::vector<std::weak_ptr<Partition>> partitions;
  for (const auto& partition : partitions_.All()) partitions.push_back(partition);
  // The starting point varies, so that a broker that restarts often still reaches all partitions.
  const auto first = static_cast<size_t>(env_.clock.WallTimeMs());
  for (size_t i = 0; i < partitions.size(); ++i) {
    if (throttle_.stopped()) co_return;
    const std::shared_ptr<Partition> partition = partitions[(first + i) % partitions.size()].lock();
    if (partition == nullptr) continue;
    const PartitionSummary summary = co_await partition->Summarize();
    if (summary.local_start_offset == summary.log_end_offset) continue;
    const VerificationOptions options{
        .check_indexes = true, .throttle = &throttle_, .verified_bytes = &verified_bytes_};
    const Status verified = co_await VerifyLog(*partition, env_.blocking_pool, options);
    if (absl::IsCancelled(verified)) co_return;
    if (!verified.ok() && !absl::IsFailedPrecondition(verified)) {
      log::Warning("replica", "The scrubber could not verify {} and will try again in its next pass: {}",
                   ToString(partition->name()), Message(verified));
    }
  }
  const absl::Duration duration = env_.clock.Now() - started;
  if (++completed_passes_ == 1 || duration >= kLongPass) {
    log::Info("replica", "The scrubber has verified {} bytes of {} replicas in {} s.",
              verified_bytes_ - bytes_before, partitions.size(), absl::ToInt64Seconds(duration));
  }
}

}  // namespace dohle::replica
