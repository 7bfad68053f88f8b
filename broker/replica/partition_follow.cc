// Implements the follower's methods of Partition.
#include <algorithm>
#include <utility>

#include "broker/replica/fetched_batches.h"
#include "broker/replica/partition.h"
#include "broker/storage/recovered_tail.h"
#include "lib/base/log.h"

namespace dohle::replica {
namespace {

// Larger appends run on an I/O thread, because they can take tens of milliseconds if the disk is busy.
constexpr size_t kQuicklyWrittenBytes = 128 << 10;

Status NotFollower(const TopicPartition& name, LeaderEpoch leader_epoch) {
  return MakeStatus(StatusCode::kFailedPrecondition, "this broker is not a follower of {} in leader epoch {}",
                    ToString(name), leader_epoch.value());
}

// Returns the offset to truncate to, given the leader's end offset for an epoch. It corresponds to Kafka's
// AbstractFetcherThread.getOffsetTruncationState.
Offset TruncationOffset(const storage::Log& log, Offset high_watermark, storage::EpochEnd leaders) {
  if (leaders.end_offset == kNoOffset) return high_watermark;
  const Offset end = log.log_end_offset();
  if (leaders.epoch == kNoLeaderEpoch) return std::min(leaders.end_offset, end);
  // The logs agree only up to the point where the epoch ends on either of the two replicas.
  const storage::EpochEnd ours = log.EndOffsetForEpoch(leaders.epoch);
  return std::min(leaders.end_offset, ours.end_offset == kNoOffset ? end : ours.end_offset);
}

}  // namespace

env::Task<FetchPosition> Partition::FollowPosition() {
  FetchPosition position;
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (gone()) co_return position;
  if (!leads()) position.leader = leadership_.leader;
  position.leader_epoch = leadership_.leader_epoch;
  position.fetch_offset = log_->log_end_offset();
  position.last_fetched_epoch = log_->latest_epoch();
  position.log_start_offset = log_->log_start_offset();
  position.high_watermark = high_watermark_;
  position.being_added = Contains(leadership_.adding_replicas, node_id_);
  co_return position;
}

env::Task<Status> Partition::AppendFetched(LeaderEpoch leader_epoch, std::span<const char> batches,
                                           Offset leader_high_watermark, Offset leader_log_start_offset,
                                           int64_t now_ms) {
  Notifications notifications;
  Offset flush_to = kNoOffset;
  {
    env::LaneGuard in_lane = co_await lane_.Enter();
    if (!follows(leader_epoch)) co_return offline_.ok() ? NotFollower(name_, leader_epoch) : offline_;
    const auto selected =
        SelectBatchesToAppend(batches, {log_->log_end_offset(), leader_epoch, GapsExpected()});
    if (!selected.ok()) {
      ReportFailure("append of fetched records", selected.status());
      co_return selected.status();
    }
    batches = *selected;
    if (!batches.empty()) {
      if (!log_->has_files()) DOHLE_CO_RETURN_IF_ERROR(co_await CreateFilesOf(*log_));
      auto append = [&] { return log_->AppendReplicated(batches, now_ms); };
      StatusOr<storage::AppendResult> appended =
          MakeStatus(StatusCode::kInternal, "no records were appended");
      if (batches.size() <= kQuicklyWrittenBytes) {
        appended = append();
      } else {
        appended = co_await env::RunBlocking<StatusOr<storage::AppendResult>>(pool_, append);
      }
      if (!appended.ok()) {
        ReportFailure("append of fetched records", appended.status());
        co_return appended.status();
      }
      TrackUnflushed(now_ms, false);
      OnAppended(*appended, notifications);
      if (appended->flush_due) flush_to = log_->log_end_offset();
    }
    // The flush of an earlier attempt may have failed. It must be repeated, because the next fetch offset
    // confirms to the leader that these records are durable here.
    if (storage::SafeEndOffset(*log_) < log_->log_end_offset()) flush_to = log_->log_end_offset();
    AdvanceHighWatermark(std::min(leader_high_watermark, log_->log_end_offset()), notifications);
    if (leader_log_start_offset > log_->log_start_offset() &&
        leader_log_start_offset <= log_->log_end_offset()) {
      DOHLE_CO_RETURN_IF_ERROR(log_->AdvanceLogStartOffset(leader_log_start_offset));
      MarkChanged();
    }
  }
  Notify(std::move(notifications));
  if (flush_to != kNoOffset) co_return co_await FlushTo(flush_to, now_ms);
  co_return OkStatus();
}

env::Task<StatusOr<Truncation>> Partition::Truncate(LeaderEpoch leader_epoch,
                                                    absl::FunctionRef<Status()> cut) {
  Truncation truncation;
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (!follows(leader_epoch)) co_return offline_.ok() ? NotFollower(name_, leader_epoch) : offline_;
  const Offset end = log_->log_end_offset();
  const Offset start = log_->log_start_offset();
  const Offset recovery_point = log_->recovery_point();
  Status done = co_await env::RunBlocking<Status>(pool_, cut);
  MarkChanged();
  if (!done.ok()) ReportFailure("truncation", done);
  RequestVerificationAfter(done);
  // Even a failed truncation may have removed some records.
  truncation.log_end_offset = log_->log_end_offset();
  truncation.truncated = truncation.log_end_offset != end;
  if (future_ != nullptr) future_->log->OnTruncation(truncation.log_end_offset);
  if (log_->recovery_point() < recovery_point || log_->log_start_offset() < start)
    pending_checkpoint_token_ = changes();
  if (high_watermark_ > truncation.log_end_offset) {
    log::Warning("replica", "Truncated {} to offset {}, which is below its high watermark {}.",
                 ToString(name_), truncation.log_end_offset.value(), high_watermark_.value());
  }
  SyncStateWithLog();
  if (!done.ok()) co_return done;
  co_return truncation;
}

env::Task<StatusOr<Truncation>> Partition::TruncateToDiverging(LeaderEpoch leader_epoch,
                                                               storage::EpochEnd leader_epoch_end) {
  auto cut = [this, leader_epoch_end]() -> Status {
    const Offset target = TruncationOffset(*log_, high_watermark_, leader_epoch_end);
    if (target < log_->log_start_offset()) return log_->TruncateFullyAndStartAt(target);
    return log_->TruncateTo(target);
  };
  co_return co_await Truncate(leader_epoch, cut);
}

env::Task<StatusOr<Truncation>> Partition::RestartAt(LeaderEpoch leader_epoch, Offset offset) {
  auto cut = [this, offset] { return log_->TruncateFullyAndStartAt(offset); };
  co_return co_await Truncate(leader_epoch, cut);
}

}  // namespace dohle::replica
