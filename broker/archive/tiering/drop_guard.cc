#include "broker/archive/tiering/drop_guard.h"

#include <algorithm>

#include "broker/archive/chunk/object_check.h"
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
  if (running_) return;
  const Offset wanted(permit_->wanted.load());
  // The replica repeats its demand when the agreed end changes, and with each check of the retention.
  if (wanted <= log.local_start || wanted > log.agreed_end || log.config->dohle_remote_log_recall ||
      archived->Find(log.local_start) == nullptr || wanted > archived->end_offset())
    return Settle(wanted);
  running_ = true;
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
  } else if (!context_.stop.stopped()) {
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
  const StoredObject object{{partition_->topic_id(), partition_->name().partition}, chunk};
  const ObjectVerdict verdict =
      co_await context_.checks.Run(CheckObject(context_.store, object, /*full=*/true));
  if (verdict.unusable()) context_.catalog.Suspect(object.id());
  if (!verdict.status.ok()) co_return verdict.status;
  failures_ = 0;
  problem_.reset();
  // Run() has verified the chunks before this one too.
  DOHLE_CHECK(permit_->verified == 0);
  permit_->verified = chunk.end_offset.value();
  const Status dropped = co_await replica::DropLocalCopies(*partition_, std::min(wanted, chunk.end_offset),
                                                           context_.env.clock.WallTimeMs());
  permit_->verified = 0;
  if (dropped.ok()) co_return dropped;
  failures_ =
      kFailedVerificationsOfProblem;  // Each further attempt repeats the download, so it must be rare.
  co_return Status(StatusCode::kInternal, dropped.message());
}

}  // namespace dohle::archive
