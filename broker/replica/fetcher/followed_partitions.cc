#include "broker/replica/fetcher/followed_partitions.h"

#include "lib/base/log.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/limited_log.h"

namespace dohle::replica {
namespace {

// A throttled fetcher limits its response size, so that it needs at least this many responses per second to
// reach the rate.
constexpr int64_t kThrottledResponsesPerSecond = 20;
// Each sync occupies one of the I/O threads, which the in-sync replicas need too.
constexpr size_t kMaxConcurrentSyncs = 2;
// A partition moves to a kBulk fetcher when it receives two large responses within kBusyWithinMs. It moves
// back when it has received none for kCalmAfterMs.
constexpr int64_t kBusyWithinMs = 1000;
constexpr int64_t kCalmAfterMs = 10'000;

bool SameTail(const FetchPosition& a, const FetchPosition& b) {
  return a.fetch_offset == b.fetch_offset && a.last_fetched_epoch == b.last_fetched_epoch &&
         a.log_start_offset == b.log_start_offset && a.may_skip == b.may_skip;
}

bool IsEmptyAndBehind(const FetchPosition& position, const kafka::FetchResponse::PartitionData& data) {
  return position.log_start_offset == position.fetch_offset &&
         position.fetch_offset < Offset(data.high_watermark);
}

}  // namespace

FetcherView FollowedPartitions::View() const {
  FetcherView view{leader_, index_, plan_.size(), plan_.failed()};
  view.bytes = bytes_;
  for (const auto& [key, partition] : partitions_) {
    const int64_t lag = plan_.lag(key);
    if (lag >= 0) view.lags.emplace_back(partition->name(), lag);
    view.max_lag = std::max(view.max_lag, lag);
  }
  return view;
}

env::Task<void> FollowedPartitions::Apply(const Change& change) {
  const TopicIdPartition key = KeyOf(*change.partition);
  FetchPosition position;
  if (change.follow) position = co_await change.partition->follower().Position();
  // If the partition already has a newer leader epoch, this change is stale and is skipped. The change for
  // the newer epoch may go to another fetcher, and two fetchers must never replicate the same partition.
  if (change.leader_epoch != kNoLeaderEpoch && position.leader_epoch > change.leader_epoch) co_return;
  if (position.leader == leader_) {
    if (plan_.Follow(key, position)) OnNewPosition(key, position);
    delayed_moves_.erase(key);
    partitions_[key] = change.partition;
    owners_[key] = change.owner;
  } else if (const auto found = partitions_.find(key);
             found != partitions_.end() && found->second == change.partition) {
    plan_.Forget(key);
    unsynced_.erase(key);
    large_response_ms_.erase(key);
    delayed_moves_.erase(key);
    owners_.erase(key);
    partitions_.erase(found);
  }
  DOHLE_CHECK(partitions_.size() == plan_.size());
}

env::Task<void> FollowedPartitions::HandleResponse(const kafka::FetchResponse& response,
                                                   std::vector<PendingTruncation>& truncations) {
  for (const auto& topic : response.responses) {
    for (const auto& data : topic.partitions) {
      if (stopped_) co_return;
      const TopicIdPartition key{topic.topic_id, PartitionIndex(data.partition_index)};
      FetchAction action = plan_.HandlePartitionResponse(topic.topic_id, data, NowMs());
      if (action.kind == FetchAction::Kind::kAppend && IsEmptyAndBehind(*plan_.Position(key), data)) {
        // An empty replica of a tiered topic may skip the uploaded records. Its position is read again,
        // because the topic's settings may have changed since the plan stored it.
        const FetchPosition position = co_await partitions_.at(key)->follower().Position();
        if (position.may_skip) {
          plan_.Hold(key);
          action.kind = FetchAction::Kind::kFindStart;
        }
      }
      if (action.kind == FetchAction::Kind::kAppend) {
        co_await Append(key, action.leader_epoch, data);
      } else if (action.kind == FetchAction::Kind::kTruncate ||
                 action.kind == FetchAction::Kind::kFindOffsets) {
        truncations.push_back({partitions_.at(key), *plan_.Position(key), action, owners_.at(key)});
      } else if (action.kind == FetchAction::Kind::kFindStart) {
        pending_starts_.push_back({partitions_.at(key), *plan_.Position(key), action, owners_.at(key)});
      } else if (action.error != kafka::ErrorCode::kNone) {
        LogLeaderError(key, action);
      }
    }
  }
  // If the disk has made one lagging partition pause, all lagging partitions pause. Hundreds of them could
  // otherwise take turns and together write faster than the disk.
  if (lagging_paused_until_ms_ > 0) plan_.DelayLagging(std::exchange(lagging_paused_until_ms_, 0));
}

env::Task<void> FollowedPartitions::Append(TopicIdPartition key, LeaderEpoch leader_epoch,
                                           const kafka::FetchResponse::PartitionData& data) {
  const std::shared_ptr<Partition> partition = partitions_.at(key);
  ReplicaFollower& follower = partition->follower();
  const FetchOwner owner = owners_.at(key);
  const std::string_view records = data.records ? data.records->contiguous() : std::string_view();
  const Offset leader_log_start(data.log_start_offset);
  std::optional<storage::CompactionState> compaction;
  if (data.compaction_state) {
    const auto parsed = storage::ParseCompactionState(data.compaction_state->view());
    if (!parsed.ok()) co_return ReportFailure(*partition, leader_epoch, "fetch", parsed.status());
    compaction = *parsed;
  }
  const auto append = [&] {
    return follower.Append(leader_epoch, records, Offset(data.high_watermark), leader_log_start,
                           clock_.WallTimeMs(), compaction, owner);
  };
  Status appended;
  if (follower.pending_checkpoint_token() != 0)
    appended = co_await WritePendingCheckpoints(partition->directory_id());
  if (appended.ok()) appended = co_await append();
  if (absl::IsInvalidArgument(appended)) {
    appended = co_await RestartAtFirstBatch(follower, leader_epoch, records, leader_log_start, owner);
    if (appended.ok()) appended = co_await WritePendingCheckpoints(partition->directory_id());
    if (appended.ok()) appended = co_await append();
  }
  // kAborted means that the log must be rebuilt first. Nothing is logged here, because ReplicaRebuilder
  // reports its own progress.
  if (absl::IsAborted(appended)) co_return plan_.Delay(key, leader_epoch, NowMs());
  if (!appended.ok()) co_return ReportFailure(*partition, leader_epoch, "append", appended);
  const FetchPosition position = co_await follower.Position();
  if (position.leader != leader_) co_return;
  bytes_ += static_cast<int64_t>(records.size());
  if (!records.empty()) context_.counters.bytes.Increment(records.size());
  if (position.being_added) context_.counters.reassignment_bytes.Increment(records.size());
  const Offset high_watermark(data.high_watermark);
  if (plan_.Position(key)->fetch_offset < high_watermark && position.fetch_offset >= high_watermark)
    late_copies_[partition->name()] = partition;
  plan_.MoveTo(key, position, high_watermark);
  // The fetcher still serves the other partitions while this one waits for its quota or for the disk.
  int64_t until_ms = 0;
  if (context_.quota != nullptr && context_.quota->IsThrottled(partition->name()))
    until_ms = Throttle(key, records.size());
  if (position.pause > absl::ZeroDuration()) {
    const int64_t paused_until_ms = NowMs() + absl::ToInt64Milliseconds(position.pause);
    until_ms = std::max(until_ms, paused_until_ms);
    if (plan_.lag(key) > 0) lagging_paused_until_ms_ = std::max(lagging_paused_until_ms_, paused_until_ms);
  }
  if (until_ms > 0) plan_.DelayUntil(key, plan_.Position(key)->leader_epoch, until_ms);
  OnNewPosition(key, position);
  delayed_moves_.erase(key);
  const FetcherKind next = ChooseFetcher(key, records.size());
  if (next == kind_) co_return;
  if (until_ms > 0) {
    delayed_moves_[key] = next;
  } else {
    co_await TryMove(partition, next);
  }
}

env::Task<void> FollowedPartitions::MoveAfterDelays() {
  for (auto next = delayed_moves_.begin(); next != delayed_moves_.end();) {
    const TopicIdPartition key = next->first;
    const FetcherKind to = next->second;
    ++next;
    if (!plan_.IsReady(key, NowMs())) continue;
    delayed_moves_.erase(key);
    co_await TryMove(partitions_.at(key), to);
  }
}

env::Task<void> FollowedPartitions::TryMove(std::shared_ptr<Partition> partition, FetcherKind to) {
  const bool moved = co_await context_.move(FetcherContext::FetcherId(leader_, index_), partition, to);
  // The partition is removed from this fetcher at once. The move also posts a removal, but that could arrive
  // after the next fetch, and two fetchers would then request the partition.
  const Change removal{std::move(partition), false};
  if (moved) co_await Apply(removal);
}

env::Task<void> FollowedPartitions::ReturnAll() {
  DOHLE_CHECK(kind_ == FetcherKind::kBulk);
  // The order of a hash map would make simulations irreproducible.
  const std::map<TopicIdPartition, std::shared_ptr<Partition>> all(partitions_.begin(), partitions_.end());
  for (const auto& [key, partition] : all) {
    // A delayed or held partition stays here. The new fetcher would not know about the delay, and would have
    // to request a pending truncation again.
    if (plan_.IsReady(key, NowMs())) co_await TryMove(partition, FetcherKind::kRegular);
  }
}

FetcherKind FollowedPartitions::ChooseFetcher(const TopicIdPartition& key, size_t bytes) {
  const bool large = bytes >= static_cast<size_t>(context_.options.replica_fetch_max_bytes) / 2;
  // A replica leaves its kCopy fetcher only if the response was also small. A lag of zero alone does not
  // prove that the copy is complete, because the high watermark stalls while too few replicas are in sync,
  // although the log keeps growing.
  if (kind_ == FetcherKind::kCopy) return !large && plan_.lag(key) == 0 ? FetcherKind::kRegular : kind_;
  if (kind_ == FetcherKind::kRegular && !large) return kind_;
  const int64_t now_ms = NowMs();
  const auto [latest, is_first] = large_response_ms_.try_emplace(key, now_ms);
  const int64_t age_ms = now_ms - latest->second;
  if (large) latest->second = now_ms;
  if (kind_ == FetcherKind::kBulk) return !large && age_ms >= kCalmAfterMs ? FetcherKind::kRegular : kind_;
  // A partition moves to a kBulk fetcher only if the leader runs Dohle. A move interrupts the long poll of
  // the new fetcher, which requires a new connection if the leader runs Apache Kafka.
  const bool moves =
      !is_first && age_ms <= kBusyWithinMs && plan_.size() > 1 && context_.options.dohle_epoch_of(leader_);
  return moves ? FetcherKind::kBulk : kind_;
}

void FollowedPartitions::OnNewPosition(const TopicIdPartition& key, const FetchPosition& position) {
  if (position.stored_log_start) unstored_starts_.insert(key);
  if (!position.must_sync && unsynced_.empty()) return;
  const FetchPosition* planned = plan_.Position(key);
  if (planned == nullptr || planned->leader_epoch != position.leader_epoch) return;
  unsynced_.erase(key);
  if (!position.must_sync) return;
  plan_.Hold(key);
  unsynced_.emplace(key, position.leader_epoch);
}

void FollowedPartitions::ConfirmStoredStarts() {
  std::erase_if(unstored_starts_, [this](const TopicIdPartition& key) {
    const auto found = partitions_.find(key);
    return found == partitions_.end() ||
           plan_.ConfirmLogStart(key, found->second->local_log().stored_log_start());
  });
}

env::Task<void> FollowedPartitions::Sync(Partition& partition, LeaderEpoch leader_epoch, Status& result) {
  if (!stopped_) result = co_await partition.follower().SyncCopiedRecords(leader_epoch, clock_.WallTimeMs());
}

env::Task<bool> FollowedPartitions::SyncHeld() {
  std::vector<std::shared_ptr<Partition>> held;
  std::vector<LeaderEpoch> epochs;
  for (const auto& [key, leader_epoch] : unsynced_) {
    held.push_back(partitions_.at(key));
    epochs.push_back(leader_epoch);
  }
  if (context_.options.flush_if_many) co_await context_.options.flush_if_many(held);
  std::vector<Status> results(held.size());
  const auto sync = [&](size_t i) { return Sync(*held[i], epochs[i], results[i]); };
  co_await env::ForEachBounded(held.size(), kMaxConcurrentSyncs, sync);
  bool succeeded = true;
  for (size_t i = 0; i < held.size() && !stopped_; ++i) {
    ReplicaFollower& follower = held[i]->follower();
    Status synced = results[i];
    if (synced.ok() && follower.pending_checkpoint_token() != 0)
      synced = co_await WritePendingCheckpoints(held[i]->directory_id());
    const FetchPosition position = co_await follower.Position();
    const TopicIdPartition key = KeyOf(*held[i]);
    const auto entry = unsynced_.find(key);
    if (entry == unsynced_.end() || entry->second != epochs[i]) continue;
    if (position.leader != leader_ || position.leader_epoch != epochs[i]) {
      // The partition no longer follows this leader in this epoch. Either its log has gone offline, or the
      // fetcher is about to receive the leadership change.
      unsynced_.erase(entry);
      plan_.Fail(key, epochs[i]);
    } else if (synced.ok()) {
      plan_.MoveTo(key, position, kNoOffset);
      OnNewPosition(key, position);
    } else {
      succeeded = false;
      log::LimitedError("replica",
                        "{} cannot join the ISR until its log is synced, which will be retried: {}",
                        ToString(held[i]->name()), Message(synced));
    }
  }
  co_return succeeded;
}

// The quota is charged only after a response has arrived, so it cannot slow down the first responses, which
// arrive from all leaders at once. Limiting the response size keeps that burst small.
int32_t FollowedPartitions::MaxResponseBytes() const {
  if (kind_ != FetcherKind::kCopy || context_.quota == nullptr) return INT32_MAX;
  const int64_t share = context_.quota->bytes_per_second() / kThrottledResponsesPerSecond;
  return static_cast<int32_t>(
      std::clamp<int64_t>(share, context_.options.replica_fetch_max_bytes, INT32_MAX));
}

int64_t FollowedPartitions::Throttle(const TopicIdPartition& key, size_t bytes) {
  const bool caught_up = plan_.lag(key) == 0;
  // The regular traffic of a replica that has caught up is not charged, so that full copies get the whole
  // rate.
  if (caught_up && kind_ != FetcherKind::kCopy) return 0;
  const int64_t now_ms = NowMs();
  const int64_t free_at_ms = context_.quota->Record(bytes, now_ms);
  return free_at_ms <= now_ms || caught_up ? 0 : free_at_ms;
}

bool FollowedPartitions::StillOwns(const PendingTruncation& pending) const {
  const auto found = owners_.find(KeyOf(*pending.partition));
  return found != owners_.end() && found->second == pending.owner;
}

env::Task<void> FollowedPartitions::Truncate(std::vector<PendingTruncation> truncations,
                                             Status list_offsets) {
  std::vector<const PendingTruncation*> finished;
  for (const PendingTruncation& pending : truncations) {
    const bool starts = pending.action.kind == FetchAction::Kind::kFindStart;
    if (starts ? !pending.starting_state.ok()
               : pending.needs_offsets() &&
                     (pending.log_end_offset == kNoOffset || pending.log_start_offset == kNoOffset)) {
      const Status cause = starts && list_offsets.ok() ? pending.starting_state.status() : list_offsets;
      if (!stopped_) {
        log::LimitedWarning("replica",
                            "The ListOffsets request for {} to leader {} failed and will be retried: {}",
                            ToString(pending.partition->name()), leader_.value(),
                            cause.ok() ? "the response has no offset for the partition" : Message(cause));
      }
      if (StillOwns(pending)) plan_.Delay(KeyOf(*pending.partition), pending.action.leader_epoch, NowMs());
      continue;
    }
    const Status truncated = co_await TruncateLog(pending);
    if (truncated.ok()) {
      finished.push_back(&pending);
      if (starts) late_copies_[pending.partition->name()] = pending.partition;
    } else if (absl::IsOutOfRange(truncated) && !starts) {
      PendingTruncation& start = pending_starts_.emplace_back(pending);
      start.action.kind = FetchAction::Kind::kFindStart;
      start.diverged = true;
    } else if (StillOwns(pending)) {
      ReportFailure(*pending.partition, pending.action.leader_epoch, "truncation", truncated);
    }
  }
  std::map<DirectoryId, Status> checkpoint_results;
  for (const PendingTruncation* pending : finished) {
    Partition& partition = *pending->partition;
    const DirectoryId directory = partition.directory_id();
    const auto [written, is_first] = checkpoint_results.try_emplace(directory);
    if (is_first) written->second = co_await WritePendingCheckpoints(directory);
    if (!written->second.ok() && partition.follower().pending_checkpoint_token() != 0) {
      if (StillOwns(*pending))
        ReportFailure(partition, pending->action.leader_epoch, "checkpoint", written->second);
      continue;
    }
    const FetchPosition position = co_await partition.follower().Position();
    if (!StillOwns(*pending)) continue;
    // If the log has not changed, the same fetch would fail again, so it is retried with backoff.
    if (position.leader == leader_ && !SameTail(position, pending->before)) {
      plan_.MoveTo(KeyOf(partition), position, kNoOffset);
      OnNewPosition(KeyOf(partition), position);
    } else {
      plan_.Delay(KeyOf(partition), pending->action.leader_epoch, NowMs());
    }
  }
}

// One write covers all partitions in the directory, because a leader failure can truncate thousands of logs.
env::Task<Status> FollowedPartitions::WritePendingCheckpoints(DirectoryId directory) {
  std::vector<std::pair<std::shared_ptr<Partition>, uint64_t>> awaiting_checkpoint;
  for (const auto& [key, partition] : partitions_) {
    const uint64_t token = partition->follower().pending_checkpoint_token();
    if (token != 0 && partition->directory_id() == directory)
      awaiting_checkpoint.emplace_back(partition, token);
  }
  if (awaiting_checkpoint.empty()) co_return OkStatus();
  Status written = co_await context_.options.write_checkpoints(directory);
  if (!written.ok()) co_return written;
  for (const auto& [partition, token] : awaiting_checkpoint)
    partition->follower().MarkCheckpointWritten(token);
  co_return written;
}

void FollowedPartitions::ReportFailure(const Partition& partition, LeaderEpoch leader_epoch,
                                       std::string_view what, const Status& cause) {
  // After kFailedPrecondition, the replica is no longer a follower in this epoch, or has another fetcher.
  // That is not an error, and the fetcher will receive the corresponding change soon.
  if (absl::IsFailedPrecondition(cause)) return plan_.Fail(KeyOf(partition), leader_epoch);
  if (env::IsDeviceFailure(cause)) {
    plan_.Fail(KeyOf(partition), leader_epoch);
  } else {
    plan_.Delay(KeyOf(partition), leader_epoch, NowMs());
  }
  log::LimitedError("replica", "Cannot replicate {} from leader {}, because the {} failed: {}",
                    ToString(partition.name()), leader_.value(), what, Message(cause));
}

void FollowedPartitions::LogLeaderError(const TopicIdPartition& key, const FetchAction& action) {
  // A few errors are normal during a leader change.
  if (plan_.attempts(key) <= 3) return;
  log::LimitedWarning("replica",
                      "Cannot replicate {}, because leader {} responds with {} in leader epoch {}.",
                      ToString(partitions_.at(key)->name()), leader_.value(), kafka::Name(action.error),
                      action.leader_epoch.value());
}

}  // namespace dohle::replica
