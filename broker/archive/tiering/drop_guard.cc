#include "broker/archive/tiering/drop_guard.h"

#include <algorithm>

#include "broker/archive/tiering/chunk_comparison.h"
#include "broker/archive/tiering/partition_worker.h"
#include "broker/replica/tiered/local_copies.h"
#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

constexpr Backoff kVerificationBackoff{absl::Milliseconds(250), absl::Seconds(15)};
constexpr int kFailedVerificationsOfProblem = 5;

}  // namespace

Offset DropPermit::Confirm(Offset end) {
  const Offset confirmed = std::min(end, Offset(verified.load()));
  if (confirmed < end && end.value() > wanted) wanted = end.value();
  return confirmed;
}

void DropGuard::Advance(const replica::ObservedLog& log, std::shared_ptr<const ArchivedLog> archived) {
  reused_from_.reset();
  if (running_) return;
  if (difference_) {
    const Offset offset = difference_->offset;
    const Chunk* chunk = archived->Find(offset);
    if (log.leader_epoch == leader_epoch_ && offset >= log.local_start && chunk != nullptr &&
        chunk->nonce == difference_->chunk_nonce) {
      // A node starts a new leader epoch after a rollback. The two histories therefore diverge at the start
      // of the epoch that contains the differing batch.
      const auto epochs = storage::EpochsBetween(log.epochs, log.local_start, offset + 1);
      reused_from_ = epochs.empty() ? log.local_start : epochs.back().start_offset;
      if (log.leader) return;
      problem_ = TieringProblem{
          ProblemKind::kUploadBlocked,
          fmt::format(
              "A follower of {} drops no segments, because its records differ from the archive in {} at "
              "offset {}. If that persists, make this broker the leader to keep its records.",
              ToString(partition_->name()), context_.options.url, offset.value())};
      return;
    }
    difference_.reset();
    problem_.reset();
  }
  const Offset wanted(permit_->wanted.load());
  // Discard a request to drop segments that is already met or cannot be met now. The replica asks again when
  // the range of its archived records changes, and with each retention check.
  if (wanted <= log.local_start || wanted > log.agreed_end || log.config->dohle_remote_log_recall ||
      archived->Find(log.local_start) == nullptr || wanted > archived->end_offset())
    return Settle(wanted);
  running_ = true;
  leader_epoch_ = log.leader_epoch;
  env::Spawn(*context_.env.executors.front(),
             Run(std::move(archived), log.local_start, wanted, shared_from_this(), context_.running.Take()));
}

void DropGuard::Settle(Offset wanted) {
  int64_t expected = wanted.value();
  permit_->wanted.compare_exchange_strong(expected, 0);
  failures_ = 0;
  problem_.reset();
}

env::Task<void> DropGuard::Run(std::shared_ptr<const ArchivedLog> archived, Offset from, Offset wanted,
                               std::shared_ptr<DropGuard>, env::RunningTasks::Hold) {
  DOHLE_CHECK(running_ && from < wanted);
  Status status;
  while (status.ok() && from < wanted) {
    const Chunk* chunk = archived->Find(from);
    DOHLE_CHECK(chunk != nullptr && chunk->end_offset > from);
    status = co_await VerifyAndDrop(*chunk, wanted);
    from = chunk->end_offset;
  }
  if (status.ok()) {
    Settle(wanted);
  } else if (!difference_ && !context_.stop.stopped()) {
    // A failure of the local disk has its own reports.
    if (++failures_ >= kFailedVerificationsOfProblem && !absl::IsInternal(status)) {
      const std::string action = fmt::format("verify the uploads of {} in", ToString(partition_->name()));
      problem_ = StoreProblem(status.code(), action, context_.options);
      log::LimitedWarning("tiering", "{} keeps its uploaded segments, because their verification fails: {}",
                          ToString(partition_->name()), Message(status));
    }
    co_await context_.stop.SleepFor(
        kVerificationBackoff.JitteredDelay(failures_ - 1, context_.env.random.Next()));
  }
  running_ = false;
  on_idle_();
}

env::Task<Status> DropGuard::VerifyAndDrop(const Chunk& chunk, Offset wanted) {
  const StatusOr<ChunkComparison> compared = co_await CompareWithReplica(context_, *partition_, chunk);
  if (!compared.ok()) co_return compared.status();
  if (compared->differs_at) {
    difference_ = Difference{*compared->differs_at, chunk.nonce};
    log::LimitedWarning("tiering",
                        "{} keeps its segments, because the archive has other records at offset {}.",
                        ToString(partition_->name()), difference_->offset.value());
    co_return Status(StatusCode::kAborted, "the records differ");
  }
  if (compared->end < std::min(wanted, chunk.end_offset))
    co_return Status(StatusCode::kInternal, "the replica has changed");
  failures_ = 0;
  problem_.reset();
  // Run() has verified the chunks before this one too.
  DOHLE_CHECK(permit_->verified == 0);
  permit_->verified = compared->end.value();
  const Status dropped = co_await replica::DropLocalCopies(*partition_, std::min(wanted, chunk.end_offset),
                                                           context_.env.clock.WallTimeMs());
  permit_->verified = 0;
  if (dropped.ok()) co_return dropped;
  // Use a long backoff at once, because each further attempt downloads the whole chunk again.
  failures_ = kFailedVerificationsOfProblem;
  co_return Status(StatusCode::kInternal, dropped.message());
}

}  // namespace dohle::archive
