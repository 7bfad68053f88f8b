#include "broker/archive/tiering/chunk_repair.h"

#include <algorithm>

#include "broker/archive/tiering/partition_worker.h"
#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

constexpr absl::Duration kFollowerRepairDelay = absl::Seconds(15);
constexpr Backoff kRepairBackoff{absl::Milliseconds(500), absl::Seconds(30)};
constexpr int kFailedRepairsOfProblem = 5;

}  // namespace

const Chunk* FirstUnusableChunk(const Catalog& catalog, const ArchivedLog& archived, Offset local_start) {
  if (catalog.unusable == nullptr) return nullptr;
  auto chunk = std::ranges::upper_bound(archived.chunks, local_start, {}, &Chunk::end_offset);
  while (chunk != archived.chunks.end() && !catalog.IsUnusable(*chunk)) ++chunk;
  return chunk == archived.chunks.end() ? nullptr : &*chunk;
}

int64_t UnusableBytes(const Catalog& catalog, const ArchivedLog& archived) {
  int64_t bytes = 0;
  for (size_t i = 1; catalog.unusable != nullptr && i < archived.chunks.size(); ++i) {
    if (catalog.IsUnusable(archived.chunks[i])) bytes += archived.chunks[i].record_bytes;
  }
  return bytes;
}

std::optional<Transfer> PlanReplacement(const replica::ObservedLog& log, const ArchivedLog& archived,
                                        const Chunk& unusable) {
  const Offset end = unusable.end_offset;
  DOHLE_CHECK(log.local_start < end);
  if (!log.config->remote_storage_enable || !log.start_is_certain || end > log.last_stable ||
      end > storage::AgreedEnd({archived.start_offset, archived.end_offset(), archived.epochs}, log.epochs,
                               log.log_start, log.log_end))
    return std::nullopt;
  Offset from = std::max(unusable.base_offset, log.local_start);
  for (const replica::ObservedSegment& segment : log.segments) {
    if (segment.base_offset < end) from = std::max(from, segment.base_offset);
  }
  DOHLE_CHECK(from < end);
  return Transfer{.step = {TieringStep::Action::kUpload, from, end}, .replaces = unusable.nonce};
}

void ChunkRepair::Advance(const replica::ObservedLog& log, const ArchivedLog& archived,
                          const Chunk* unusable) {
  if (running_) return;
  const std::optional<Transfer> planned =
      unusable == nullptr ? std::nullopt : PlanReplacement(log, archived, *unusable);
  if (!planned || planned->step != transfer_.step || planned->replaces != transfer_.replaces) {
    transfer_ = planned.value_or(Transfer());
    failures_ = refusals_ = 0;
    problem_.reset();
  }
  if (!planned) has_waited_ = false;
  if (!planned || !context_.accepts_uploads) return;
  const bool waits = !log.leader && !std::exchange(has_waited_, true);
  running_ = true;
  env::Spawn(*context_.env.executors.front(), Run(waits ? kFollowerRepairDelay : absl::ZeroDuration(),
                                                  shared_from_this(), context_.running.Take()));
}

env::Task<void> ChunkRepair::Run(absl::Duration delay, std::shared_ptr<ChunkRepair>,
                                 env::RunningTasks::Hold) {
  DOHLE_CHECK(running_);
  if (delay == absl::ZeroDuration()) {
    const Status replaced = co_await Replace();
    if (!replaced.ok())
      delay = std::max(kRepairBackoff.JitteredDelay(failures_++, context_.env.random.Next()),
                       DelayAfterRefusals(refusals_));
    if (!replaced.ok() && failures_ >= kFailedRepairsOfProblem && !context_.stop.stopped()) {
      problem_ = TieringProblem{
          ProblemKind::kUploadBlocked,
          fmt::format("{} drops no segments, because the broker cannot replace an unusable object in {}. The "
                      "broker's log has the errors.",
                      ToString(partition_->name()), context_.options.url)};
      log::LimitedWarning("tiering", "Cannot upload the offsets {} to {} of {} again: {}",
                          transfer_.step.offset.value(), transfer_.step.end.value() - 1,
                          ToString(partition_->name()), Message(replaced));
    }
  }
  if (delay > absl::ZeroDuration()) co_await context_.stop.SleepFor(delay);
  running_ = false;
  on_idle_();
}

env::Task<Status> ChunkRepair::Replace() {
  DOHLE_CHECK(transfer_.replaces.has_value());
  const TieringStep& step = transfer_.step;
  if (!transfer_.chunk) created_at_ = env::MonotonicTime::Max();
  Status status =
      co_await replica::CloseSegmentsBelow(*partition_, step.end, context_.env.clock.WallTimeMs());
  if (status.ok()) status = co_await context_.transfers.Run(*partition_, transfer_, urgent_);
  if (!status.ok()) co_return status;
  DOHLE_CHECK(transfer_.chunk->base_offset == step.offset && transfer_.chunk->end_offset == step.end);
  created_at_ = std::min(created_at_, context_.env.clock.Now());
  const LogChange change{.partition = {partition_->topic_id(), partition_->name().partition},
                         .append = transfer_.chunk,
                         .replaces = transfer_.replaces};
  status = co_await context_.catalog.Commit(change);
  // After these errors the controller will never accept this object, for example because an earlier
  // controller may have deleted it as garbage. The next attempt must upload a new object.
  if (absl::IsAborted(status) ||
      (absl::IsUnauthenticated(status) && context_.probe.AcceptedSince(created_at_))) {
    transfer_.chunk.reset();
    ++refusals_;
  }
  if (!status.ok()) co_return status;
  log::LimitedInfo("tiering", "Uploaded the offsets {} to {} of {} again, because their object was unusable.",
                   step.offset.value(), step.end.value() - 1, ToString(partition_->name()));
  co_return status;
}

}  // namespace dohle::archive
