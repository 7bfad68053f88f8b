#include "broker/archive/tiering/skip_verifier.h"

#include <algorithm>

#include "broker/archive/tiering/chunk_comparison.h"
#include "broker/archive/tiering/partition_worker.h"
#include "lib/base/check.h"

namespace dohle::archive {
namespace {

constexpr absl::Duration kSkipPollInterval = absl::Milliseconds(100);
// A result is kept for this long after the last request, because the new followers of one reassignment ask at
// slightly different times.
constexpr absl::Duration kSkipResultLifetime = absl::Seconds(6);

}  // namespace

storage::VerifiedUploads SkipVerifier::Request(Offset from, Offset end) {
  wanted_from_ = from.value();
  wanted_end_ = end.value();
  requested_ = true;
  const bool failed = failed_;
  return {Offset(verified_end_.load()), failed};
}

void SkipVerifier::Poll(WorkerContext& context, const std::shared_ptr<replica::Partition>& partition) {
  if (running_ || !requested_ || context.stop.stopped()) return;
  running_ = true;
  env::Spawn(*context.env.executors.front(),
             Run(context, partition, shared_from_this(), context.running.Take()));
}

env::Task<void> SkipVerifier::Run(WorkerContext& context, std::shared_ptr<replica::Partition> partition,
                                  std::shared_ptr<SkipVerifier>, env::RunningTasks::Hold) {
  DOHLE_CHECK(running_ && verified_end_ == 0);
  env::MonotonicTime requested_at = context.env.clock.Now();
  while (!context.stop.stopped()) {
    if (requested_.exchange(false)) requested_at = context.env.clock.Now();
    if (context.env.clock.Now() - requested_at > kSkipResultLifetime) break;
    const Offset from(std::max(wanted_from_.load(), verified_end_.load()));
    if (failed_ || from.value() >= wanted_end_) {
      co_await context.stop.SleepFor(kSkipPollInterval);
    } else {
      co_await VerifyChunk(context, *partition, from);
    }
  }
  verified_end_ = 0;
  failed_ = false;
  running_ = false;
}

env::Task<void> SkipVerifier::VerifyChunk(WorkerContext& context, replica::Partition& partition,
                                          Offset from) {
  const PartitionId id{partition.topic_id(), partition.name().partition};
  const auto archived = FindOrEmpty(context.catalog.Current().get(), id);
  const Chunk* chunk = archived->Find(from);
  failed_ = chunk == nullptr || !context.accepts_uploads;
  if (failed_) co_return;
  DOHLE_CHECK(chunk->end_offset > from);
  const StatusOr<ChunkComparison> compared = co_await CompareWithReplica(context, partition, *chunk);
  const bool verified = compared.ok() && !compared->differs_at;
  if (verified) verified_end_ = chunk->end_offset.value();
  failed_ = !verified;
}

}  // namespace dohle::archive
