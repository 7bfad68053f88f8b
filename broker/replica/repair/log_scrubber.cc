#include "broker/replica/repair/log_scrubber.h"

#include <memory>
#include <vector>

#include <algorithm>
#include <string>
#include <tuple>
#include "broker/replica/repair/log_verification.h"
#include "broker/storage/batch_validator.h"
#include "lib/base/log.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch.h"

namespace dohle::replica {
namespace {

// After the first pass, the scrubber logs only passes that took at least this long. Shorter passes repeat so
// often that their messages would flood the broker's log.
constexpr absl::Duration kLongPass = absl::Minutes(10);
constexpr double kKeyScanRateFactor = 4;
// FindKeys() returns after this time, so that its next call includes the partitions that have a new leader.
constexpr absl::Duration kMaxKeyScanTime = absl::Minutes(1);

constexpr uint64_t kKeyScanBytes = 1 << 20;
constexpr uint64_t kMaxKeyScanDecompressedBytes = 16 << 20;

struct KeyScan {
  Offset end = kNoOffset;  // The end of the last batch that was checked.
  bool has_keys = false;
  uint64_t bytes = 0;
};

// Checks whether the batches in `slice` have a record with a key. The scan stops after the first such batch,
// and before the first batch that cannot be read. The function blocks.
KeyScan ScanSliceForKeys(const env::FileSlice& slice) {
  KeyScan scan{.bytes = slice.length};
  const std::string bytes = storage::ReadIntoMemory(slice).value_or("");
  kafka::BatchCursor cursor(bytes);
  while (const std::optional<kafka::RecordBatchView> batch = cursor.Next()) {
    if (!batch->CrcMatches()) break;
    // The key of a transaction marker only states its type.
    if (!batch->is_control()) {
      StatusOr<kafka::RecordReader> reader =
          kafka::RecordReader::Open(*batch, storage::kMaxProducedBatchBytes);
      if (!reader.ok()) break;
      for (kafka::RecordOutline record; !scan.has_keys && reader->Skim(&record);)
        scan.has_keys = record.has_key;
      scan.bytes += reader->decompressed_bytes();
      if (!reader->status().ok()) break;
    }
    scan.end = batch->next_offset();
    if (scan.has_keys || scan.bytes >= kMaxKeyScanDecompressedBytes) break;
  }
  return scan;
}

// Checks about 1 MiB of the oldest unchecked records for keys, and charges their decompressed size to
// `throttle`. Returns false if it made no progress. That happens if it is already known whether the log has
// keys, if the replica does not lead, if the topic is compacted, or if the records cannot be read. The caller
// must hold no lane.
env::Task<bool> ScanForKeys(Partition& partition, env::BlockingPool& pool, IoThrottle& throttle) {
  if (partition.config()->cleanup_compact || partition.local_log().damaged()) co_return false;
  // The records are scanned outside the lane. The result is discarded if the log has been truncated, repaired
  // or moved in the meantime, which these values reveal.
  const auto version_of = [](storage::Log& log) {
    return std::tuple(log.latest_epoch(), log.segments().generation(), log.keys().unchecked_from);
  };
  std::optional<std::tuple<LeaderEpoch, uint64_t, Offset>> version;
  auto begin = [&](storage::Log& log, Offset) {
    // If the unchecked records begin in tiered storage, the log is not scanned, because records are not
    // downloaded for this purpose. It then stays unknown whether the log has keys.
    const bool is_local =
        std::max(log.keys().unchecked_from, log.log_start_offset()) >= log.local_start_offset();
    if (!log.HasKeys().has_value() && is_local) version = version_of(log);
    return OkStatus();
  };
  const Status begun = co_await partition.WithLog(begin);
  if (!begun.ok() || !version) co_return false;

  storage::ReadOptions options{.max_bytes = kKeyScanBytes};
  env::FileSlice slice;
  auto locate = [&](storage::Log& log, Offset) -> Status {
    options.offset = std::max(log.keys().unchecked_from, log.log_start_offset());
    options.upper_bound = log.log_end_offset();
    DOHLE_ASSIGN_OR_RETURN(const storage::ReadResult read, log.Read(options));
    slice = read.records;
    return OkStatus();
  };
  const Status located = co_await partition.SearchLog(locate);
  if (!located.ok() || slice.length == 0) co_return false;
  const KeyScan scan = co_await OnIoThread(pool, [&] { return ScanSliceForKeys(slice); });

  bool advanced = false;
  auto finish = [&](storage::Log& log, Offset) {
    advanced = *version == version_of(log) && scan.end > options.offset && scan.end <= options.upper_bound;
    if (advanced) log.keys().MarkChecked(scan.end, scan.has_keys);
    return OkStatus();
  };
  const Status finished = co_await partition.WithLog(finish);
  co_await throttle.Consume(scan.bytes);
  co_return finished.ok() && advanced;
}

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
  // The partitions take turns, so that one long log does not delay those that have only a few unchecked
  // records, as is typical after a restart.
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
