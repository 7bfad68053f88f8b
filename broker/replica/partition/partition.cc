#include "broker/replica/partition/partition.h"

#include "broker/replica/partition/archive_leader.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/base/rule.h"
#include "lib/env/sleep.h"
#include "lib/kafka/control_record.h"

namespace dohle::replica {
namespace {

// The delay before a proposal is sent again after an unexpected error.
constexpr absl::Duration kProposeAgainAfter = absl::Seconds(1);
// A leader that cannot write hands over its leadership. If the leadership comes back because the other
// replica cannot write either, the leader waits this long before it tries again.
constexpr int64_t kHandOverAgainAfterMs = 5 * 60'000;
// If a leader has handed over its leadership and an election has returned it, the leader tries again after
// this shorter delay.
constexpr Backoff kUndoneHandoverBackoff = Backoff::FromMs(250, kHandOverAgainAfterMs);
// A fetch at the end of the log that returns fewer unflushed bytes than this does not check whether they are
// in the page cache.
constexpr uint64_t kMinProbedTailBytes = 128 << 10;

const ReplicationContext& ContextOrDefault(const ReplicationContext* context) {
  static const auto* const kWithoutOtherBrokers = new ReplicationContext();
  return context == nullptr ? *kWithoutOtherBrokers : *context;
}

// Returns the error for a write to a mirror topic. It is NOT_ENOUGH_REPLICAS, because all producers retry
// that error without refreshing their metadata, and know that the batch was not written.
Status MirrorRefusal() { return Refusal(kafka::ErrorCode::kNotEnoughReplicas, "the topic is a mirror"); }

}  // namespace

Partition::Partition(NodeId node_id, storage::LoadedLog loaded, Offset high_watermark,
                     env::BlockingPool& pool, storage::FlushTimes flush_times, StorageListener* listener,
                     const ReplicationContext* replication)
    : topic_id_(loaded.topic_id),
      config_(loaded.log->shared_config()),
      local_(std::move(loaded), high_watermark, pool, listener),
      role_(node_id, local_, ContextOrDefault(replication)),
      flusher_(local_, role_, std::move(flush_times)),
      future_replica_(local_, role_, flusher_, listener),
      follower_(topic_id_, local_, role_, flusher_, future_replica_) {
  ConfigureKeyGate(config());
}

const Attachment& Partition::Attach(std::unique_ptr<const Attachment> attachment) {
  const Attachment* stored = nullptr;
  if (attachment_.compare_exchange_strong(stored, attachment.get(), std::memory_order_acq_rel))
    return *attachment.release();
  return *stored;
}

// ---- Metadata and life cycle

env::Task<StatusOr<LeadershipChange>> Partition::SetLeadership(Leadership leadership) {
  Notifications notifications;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  // If the previous leader is still in the ISR, the leadership has moved through an election, such as that of
  // the preferred replica. A leader that hands over its leadership leaves the ISR.
  const bool predecessor_stays = Contains(leadership.in_sync_replicas, role_.leadership().leader);
  StatusOr<LeadershipChange> change = role_.Apply(std::move(leadership), notifications);
  if (change.ok() && change->kind == LeadershipChange::Kind::kLeader)
    last_handover_.undone = predecessor_stays;
  if (change.ok()) LeaveAndNotify(in_lane, std::move(notifications));
  co_return change;
}

env::Task<void> Partition::SetConfig(std::shared_ptr<const storage::LogConfig> config, bool is_current) {
  config_.store(config);
  Notifications notifications;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  const bool restored = local_.usable() && local_.log().config().restoring() && !config->restoring();
  ConfigureKeyGate(config);
  if (local_.has_log()) local_.log().set_config(std::move(config));
  if (restored) local_.MarkChanged();
  if (restored && role_.leads())
    local_.log()
        .AssignEpochStart(role_.leadership().leader_epoch, local_.log().log_end_offset())
        .IgnoreError();
  if (is_current && local_.usable() && local_.log().has_remote_prefix() &&
      !local_.log().config().remote_storage_enable && local_.log().config().remote_log_delete_on_disable) {
    const Offset start = local_.log().local_start_offset();
    log::Info("replica", "{} is no longer tiered, so it now starts at offset {}.", ToString(name()),
              start.value());
    co_await OnIoThread(local_.pool(), [&] { local_.log().AdvanceLogStartOffset(start).IgnoreError(); });
    local_.MarkChanged();
  }
  // A lower min.insync.replicas may allow the high watermark to advance.
  if (LeaderState* leader = role_.leader_state()) leader->UpdateHighWatermark(notifications);
  LeaveAndNotify(in_lane, std::move(notifications));
}

void Partition::ConfigureKeyGate(const std::shared_ptr<const storage::LogConfig>& config) {
  if (!config->key_order.has_value()) {
    key_gate_ = nullptr;
    has_key_samples_.store(false, std::memory_order_relaxed);
    return;
  }
  if (key_gate_ == nullptr) key_gate_ = std::make_unique<KeyGate>(name().partition);
  key_gate_->Configure(std::shared_ptr<const kafka::KeyOrder>(config, &*config->key_order),
                       role_.context().NowMs());
}

env::Task<KeyProgress> Partition::AdvanceKeyGrowth() {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  // A replica that accepts no appends reports nothing. Its log may be short only because it is being restored
  // or rebuilt, and KeyGate would lower the barriers to that temporary log end.
  if (key_gate_ == nullptr || !role_.CheckAppend(/*acks_all=*/false).ok()) co_return KeyProgress();
  if (!role_.CheckAppend(/*acks_all=*/true).ok()) key_gate_->OnUnwritable(role_.context().NowMs());
  co_return key_gate_->Advance(role_.leadership().leader_epoch, local_.log().log_end_offset(),
                               local_.high_watermark(), role_.context().NowMs());
}

env::Task<std::unique_ptr<storage::Log>> Partition::GoOffline(DirectoryId directory, Status cause) {
  Notifications notifications;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (directory != directory_id()) co_return nullptr;
  local_.MarkOffline(std::move(cause));
  std::unique_ptr<storage::Log> log = local_.Release();
  role_.FailAllWaiters(notifications);
  LeaveAndNotify(in_lane, std::move(notifications));
  co_return log;
}

env::Task<std::unique_ptr<storage::Log>> Partition::Release() {
  Notifications notifications;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  std::unique_ptr<storage::Log> log = local_.Release();
  role_.FailAllWaiters(notifications);
  LeaveAndNotify(in_lane, std::move(notifications));
  co_return log;
}

// ---- Produce and DeleteRecords

env::Task<StatusOr<Appended>> Partition::AppendBatches(std::span<char> batches, AppendOptions options,
                                                       const kafka::TransactionMarker* marker) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  const Status allowed = role_.CheckAppend(options.acks_all);
  if (!allowed.ok()) co_return rejected_producers_.OnAppend(batches, allowed).status();
  if (role_.leader_state() != nullptr && role_.context().may_be_deposed(options.acks_all))
    co_return rejected_producers_.OnAppend(batches, local_.NotLeaderError()).status();
  if (local_.log().config().mirrored()) {
    // A mirror topic has no records of local transactions, so it needs no marker. This error makes the
    // transaction coordinator complete the transaction without this partition.
    if (marker != nullptr) co_return Refusal(kafka::ErrorCode::kUnsupportedForMessageFormat);
    co_return rejected_producers_.OnAppend(batches, MirrorRefusal()).status();
  }
  // A transaction verification from an earlier leader epoch is no longer valid, because another leader may
  // have ended the transaction since then.
  const kafka::VerificationGuard* guard =
      options.verification == nullptr ? nullptr : options.verification->guard.get();
  if (guard != nullptr && guard->leader_epoch != role_.leadership().leader_epoch)
    co_return rejected_producers_.OnAppend(batches, local_.NotLeaderError()).status();
  if (options.origin == storage::AppendOrigin::kClient) DOHLE_CO_RETURN_IF_ERROR(CheckOrder(batches));
  if (options.expected_offset != kNoOffset && options.expected_offset != local_.log().log_end_offset())
    co_return FailedPreconditionError("{} has records that the writer has not read", ToString(name()));
  const KeyGate::Verdict verdict = key_gate_ == nullptr ? KeyGate::Verdict() : JudgeKeys(options);
  if (verdict.retry) co_return rejected_producers_.OnAppend(batches, local_.NotLeaderError()).status();
  Status created;
  if (!local_.log().has_files()) created = co_await local_.CreateFiles();
  const LeaderEpoch epoch = role_.leadership().leader_epoch;
  const auto append = [&](bool may_block) {
    return AppendToLog(batches, options, marker, verdict.refuse, may_block);
  };
  auto appended =
      created.ok() ? local_.TryAppend(batches.size(), append) : StatusOr<storage::AppendResult>(created);
  if (created.ok() && absl::IsUnavailable(appended.status()))
    appended = co_await local_.AppendOnIoThread(append);
  LeaderState::Proposal handover;
  if (!appended.ok()) {
    // CreateFiles() reports its own failure.
    if (created.ok()) local_.ReportFailure("append", appended.status());
    handover = HandOverAfter(appended.status());
  }
  appended = rejected_producers_.OnAppend(batches, std::move(appended));
  if (!appended.ok()) {
    in_lane.Leave();
    Send(std::move(handover));
    co_return appended.status();
  }
  if (verdict.late && (appended->bytes > 0 || appended->rejection == kafka::ErrorCode::kInvalidRecord))
    key_gate_->CountLateRecords(*options.keys, options.producer, role_.context().NowMs());
  if (appended->rejection != kafka::ErrorCode::kNone) co_return Reject(batches, *appended);
  Appended result{*appended, epoch};
  result.stale_producer = verdict.refresh;
  result.late = verdict.late;
  Notifications notifications;
  OnAppend(result, options.now_ms, notifications);
  const absl::Duration pause = local_.PaceAppend(WritePriority::kLeader);
  LeaveAndNotify(in_lane, std::move(notifications));
  // If the disk is behind, the append pauses here. The connection reads no further request during the pause,
  // which also slows down a producer with acks=0.
  if (pause > absl::ZeroDuration()) co_await env::Sleep(pause);
  if (!result.flush_due) co_return result;

  DOHLE_CO_RETURN_IF_ERROR(co_await flusher_.FlushTo(result.last_offset + 1, options.now_ms));
  env::LaneGuard in_lane_again = co_await local_.EnterLane();
  if (!role_.led_since(epoch)) co_return local_.NotLeaderError();
  Notifications after_flush;
  role_.UpdateDurableEnd(result.last_offset + 1, after_flush);
  result.committed = role_.leader_state() == nullptr;
  LeaveAndNotify(in_lane_again, std::move(after_flush));
  co_return result;
}

KeyGate::Verdict Partition::JudgeKeys(const AppendOptions& options) {
  if (options.keys == nullptr) return {};
  const KeyGate::Verdict verdict = key_gate_->Judge(*options.keys, options.producer,
                                                    role_.leadership().leader_epoch, role_.context().NowMs());
  has_key_samples_.store(key_gate_->has_enough_samples(), std::memory_order_relaxed);
  return verdict;
}

LeaderState::Proposal Partition::HandOverAfter(const Status& failure) {
  LeaderState* leader = role_.leader_state();
  if (leader == nullptr || !local_.usable()) return std::nullopt;
  const Handover& last = last_handover_;
  Handover next{.epoch = role_.leadership().leader_epoch,
                .log_end = local_.log().log_end_offset(),
                .time_ms = role_.context().NowMs()};
  if (last.log_end == next.log_end) next.repeats = last.repeats;
  // This broker has handed over the leadership before, and leads again although the log has not grown. The
  // other replica probably could not write either, so the next handover is delayed. Passing the leadership
  // around would fill the remaining disk space with metadata. The delay is shorter if an election has
  // returned the leadership, because the other replica may not have received the producer's retry by then.
  if (last.log_end == next.log_end && last.epoch != next.epoch) {
    const int64_t pause_ms =
        last.undone ? kUndoneHandoverBackoff.DelayMs(last.repeats) : kHandOverAgainAfterMs;
    if (next.time_ms - last.time_ms < pause_ms) return std::nullopt;
    if (next.repeats < UINT8_MAX) ++next.repeats;
  }
  LeaderState::Proposal proposal = leader->OnAppendFailure(failure);
  if (proposal) last_handover_ = next;
  return proposal;
}

StatusOr<storage::AppendResult> Partition::AppendToLog(std::span<char> batches, const AppendOptions& options,
                                                       const kafka::TransactionMarker* marker,
                                                       bool only_duplicates, bool may_block) {
  storage::Log& log = local_.log();
  auto origin = DOHLE_RULE(check_sequences) ? options.origin : storage::AppendOrigin::kCoordinator;
  if (origin == storage::AppendOrigin::kClient && options.verification != nullptr &&
      options.verification->bumps_epoch)
    origin = storage::AppendOrigin::kClientWithEpochPerTransaction;
  const bool from_client = options.origin == storage::AppendOrigin::kClient;
  DOHLE_RETURN_IF_ERROR(local_.ClaimSpace(
      from_client ? storage::SpaceUse::kNewRecords : storage::SpaceUse::kCoordination, batches.size()));
  const auto append = [&] {
    return log.Append(batches, origin, role_.leadership().leader_epoch, options.now_ms, options.has_keys,
                      only_duplicates, may_block);
  };
  if (marker != nullptr) {
    // A marker that bumps the producer epoch carries the epoch of the producer's next transaction. If that
    // transaction is already open, the marker is a late duplicate and must not end it.
    if (marker->bumps_epoch() && log.HasOngoingTransaction(marker->producer_id, marker->producer_epoch))
      return storage::AppendResult{.rejection = kafka::ErrorCode::kInvalidProducerEpoch};
    StatusOr<storage::AppendResult> appended = append();
    if (appended.ok() && appended->bytes > 0) guards_.Mutable().OnMarker(*marker);
    return appended;
  }
  if (options.verification == nullptr || !options.verification->required) return append();
  DOHLE_CHECK(batches.size() >= storage::kBatchHeaderBytes);
  const storage::BatchHeader batch = storage::DecodeBatchHeader(batches.data());
  if (!batch.transactional() || log.HasOngoingTransaction(batch.producer_id, batch.producer_epoch))
    return append();
  if (auto rejected = guards_->Check(batch, origin, *options.verification, log.producers()))
    return *std::move(rejected);
  StatusOr<storage::AppendResult> appended = append();
  if (appended.ok() && appended->bytes > 0)
    guards_.Mutable().OnTransactionOpened(batch.producer_id, batch.producer_epoch);
  return appended;
}

env::Task<StatusOr<Appended>> Partition::AppendMarker(kafka::TransactionMarker marker, int64_t now_ms) {
  kafka::BatchOptions producer;
  producer.producer_id = marker.producer_id;
  producer.producer_epoch = marker.producer_epoch;
  std::string batch = kafka::EndTransactionBatch(producer, marker.commit, marker.coordinator_epoch, now_ms);
  const std::span<char> bytes(batch.data(), batch.size());
  const AppendOptions options{
      .origin = storage::AppendOrigin::kCoordinator, .now_ms = now_ms, .acks_all = true, .has_keys = false};
  co_return co_await AppendBatches(bytes, options, &marker);
}

env::Task<StatusOr<Partition::VerificationStart>> Partition::BeginVerification(ProducerSequence batch) {
  VerificationStart start;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!role_.leads() || local_.log().config().copied()) {
    const Status refusal =
        role_.leads() && local_.log().config().mirrored() ? MirrorRefusal() : local_.NotLeaderError();
    rejected_producers_.RecordRejection(batch, refusal);
    co_return refusal;
  }
  if (const storage::ProducerEntry* known = local_.log().producers().FindTransactional(batch.producer)) {
    if (batch.epoch < known->epoch) co_return Refusal(kafka::ErrorCode::kInvalidProducerEpoch);
    start.coordinator_epoch = known->coordinator_epoch;
    start.in_transaction = known->in_transaction();
  }
  if (!local_.log().HasOngoingTransaction(batch.producer, batch.epoch))
    start.guard = guards_.Mutable().Issue(batch.producer, batch.epoch, batch.base_sequence,
                                          role_.leadership().leader_epoch);
  co_return start;
}

env::Task<void> Partition::OnVerificationPostponed(ProducerSequence batch) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  rejected_producers_.RecordRejection(
      batch, Refusal(kafka::ErrorCode::kNotEnoughReplicas, "an earlier batch could not be verified"));
}

Status Partition::Reject(std::span<const char> batches, const storage::AppendResult& result) {
  const auto has_loss_since = [this](LeaderEpoch epoch) {
    return role_.context().has_loss_since(topic_id_, name().partition, epoch);
  };
  // If a data loss explains the gap in the sequence numbers, the producer gets a retriable error. The batch
  // is not accepted at once, because the producer's first unacknowledged batch may precede this one.
  if (result.rejection == kafka::ErrorCode::kOutOfOrderSequenceNumber &&
      AllowGapAfterLoss(local_.log(), batches, has_loss_since))
    return rejected_producers_.OnAppend(batches, local_.NotLeaderError()).status();
  return Refusal(result.rejection, result.rejection_reason);
}

Status Partition::CheckOrder(std::span<const char> batches) {
  if (rejected_producers_.empty() && !role_.took_over()) return OkStatus();
  const auto sequence = SequenceOf(batches);
  if (!sequence) return OkStatus();
  const auto& producers = local_.log().producers().producers();
  const auto known = producers.find(sequence->producer);
  if (known == producers.end() || known->second.batch_count == 0)
    DOHLE_RETURN_IF_ERROR(rejected_producers_.TakeErrorBefore(*sequence));
  if (known != producers.end()) {
    // If a known producer's first batch under this leader leaves a gap in the sequence numbers, the missing
    // batches may have been lost with the previous leader. The producer then gets a retriable error below.
    // OUT_OF_ORDER_SEQUENCE_NUMBER would make librdkafka start a new producer epoch, and write its
    // unacknowledged records of other partitions twice.
    if (!LeavesGap(known->second, *sequence) || known->second.leader_epoch == role_.leadership().leader_epoch)
      return OkStatus();
  }
  if (sequence->base_sequence == 0 || !role_.took_over()) return OkStatus();
  if (!role_.leader_state()->ShouldWaitForEarlierBatch(sequence->producer)) return OkStatus();
  return FailedPreconditionError("an earlier batch from producer {} for {} may still arrive",
                                 sequence->producer.value(), ToString(name()));
}

void Partition::OnAppend(Appended& result, int64_t now_ms, Notifications& notifications) {
  DOHLE_CHECK(role_.led_since(result.leader_epoch));
  result.flush_due = result.flush_due && DOHLE_RULE(flush_before_response);
  local_.OnAppend(result.bytes, now_ms);
  LeaderState* leader = role_.leader_state();
  if (leader != nullptr) leader->OnAppend(result, notifications);
  // The durable end is taken from the result of the append, and not from the log end. If the batch was a
  // duplicate, only its own records are known to be durable, and later records may still be waiting for their
  // flush.
  if (!result.flush_due) role_.UpdateDurableEnd(result.last_offset + 1, notifications);
  result.committed = leader == nullptr && !result.flush_due;
  // A consumer can read new records as soon as the producer learns that they are committed.
  DOHLE_CHECK(!result.committed || result.bytes == 0 || local_.high_watermark() == result.last_offset + 1);
}

env::Task<Status> Partition::WaitUntilCommitted(Offset end, LeaderEpoch appended_under,
                                                absl::Duration timeout) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  const auto current_result = [&] {
    if (!role_.led_since(appended_under)) return local_.NotLeaderError();
    if (local_.high_watermark() >= end) return role_.CheckCommitted();
    return MakeStatus(StatusCode::kDeadlineExceeded, "{} was not replicated up to offset {} in time",
                      ToString(name()), end.value());
  };
  const bool pending = role_.led_since(appended_under) && local_.high_watermark() < end;
  if (!pending || role_.leader_state() == nullptr || timeout <= absl::ZeroDuration())
    co_return current_result();
  const CommitWaiter waiter{end};
  role_.leader_state()->commits().Add(waiter);
  in_lane.Leave();

  const std::optional<CommitOutcome> outcome = co_await waiter.outcome->WaitFor(timeout);
  if (outcome == CommitOutcome::kCommitted) co_return OkStatus();
  if (outcome == CommitOutcome::kNotEnoughReplicas)
    co_return Refusal(kafka::ErrorCode::kNotEnoughReplicasAfterAppend);
  env::LaneGuard in_lane_again = co_await local_.EnterLane();
  if (outcome == CommitOutcome::kLost) co_return local_.NotLeaderError();
  if (LeaderState* leader = role_.leader_state()) leader->commits().Remove(waiter);
  co_return current_result();
}

env::Task<StatusOr<Offset>> Partition::DeleteRecordsBefore(Offset offset, absl::Duration timeout) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!role_.leads()) co_return local_.NotLeaderError();
  DOHLE_CO_RETURN_IF_ERROR(local_.CheckNotRestoring());
  if (local_.log().config().mirrored()) co_return Refusal(kafka::ErrorCode::kPolicyViolation);
  const Offset target = offset == kNoOffset ? local_.high_watermark() : offset;
  if (target > local_.high_watermark() || target < Offset(0)) {
    co_return MakeStatus(StatusCode::kOutOfRange, "offset {} is beyond the high watermark {} of {}",
                         target.value(), local_.high_watermark().value(), ToString(name()));
  }
  DOHLE_CO_RETURN_IF_ERROR(co_await local_.AdvanceLogStartOffset(target));
  DOHLE_CHECK(local_.log().log_start_offset() >= target);
  LeaderState* leader = role_.leader_state();
  if (leader == nullptr) co_return local_.log().log_start_offset();
  if (const Offset low = leader->LowWatermark(); low >= target) co_return low;
  const CommitWaiter waiter{target};
  leader->deletions().Add(waiter);
  Notifications notifications;
  notifications.to_wake = leader->followers().Live();
  LeaveAndNotify(in_lane, std::move(notifications));

  const std::optional<CommitOutcome> outcome = co_await waiter.outcome->WaitFor(timeout);
  env::LaneGuard in_lane_again = co_await local_.EnterLane();
  leader = role_.leader_state();
  if (leader == nullptr || outcome == CommitOutcome::kLost) co_return local_.NotLeaderError();
  leader->deletions().Remove(waiter);
  // The low watermark is checked again after a timeout, because a replica that has died during the wait no
  // longer counts.
  if (const Offset low = leader->LowWatermark(); low >= target) co_return low;
  // The low watermark reached the target and has dropped since, for example because a replica has returned.
  if (outcome) co_return target;
  co_return MakeStatus(StatusCode::kDeadlineExceeded,
                       "not all replicas of {} have advanced their log start offset to {} yet",
                       ToString(name()), target.value());
}

// ---- Reading

namespace {

// Returns true if another broker may already have replaced this leader and committed further records. Reads
// must then fail. Clients would otherwise take this log's end for the end of the partition, and only an error
// makes them look for the new leader.
bool MayHaveSuccessor(const ReplicaRole& role) {
  return role.leader_state() != nullptr &&
         (role.deposed() || role.context().may_be_deposed(/*acks_all=*/true));
}

}  // namespace

env::Task<FetchedPartition> Partition::Fetch(FetchOptions options, std::shared_ptr<FetchListener> listener) {
  FetchedPartition fetched;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  fetched.leader = VisibleLeader(role_.leadership().leader);
  fetched.leader_epoch = role_.leadership().leader_epoch;
  fetched.reassigning = role_.leadership().reassigning();
  fetched.status = CheckLeaderEpoch(local_, role_, options.current_leader_epoch, options.only_from_leader);
  const auto ok = [&fetched] { return fetched.status.ok(); };
  if (ok() && !options.follower && !options.from_debugging_replica) {
    if (local_.log().config().restoring()) fetched.status = local_.CheckNotRestoring();
    if (!options.for_rebuild && MayHaveSuccessor(role_)) {
      fetched.status = Refusal(kafka::ErrorCode::kNotLeaderOrFollower);
      // The response names no leader (KIP-951), because the client would be sent back to this broker.
      fetched.leader = kNoNode;
    }
  }
  if (key_gate_ != nullptr && ok())
    local_.log().history().lookups.OnFetch(options.client_port, options.offset.value());
  LeaderState* leader = role_.leader_state();
  if (options.follower && ok() &&
      (leader == nullptr || !leader->replication().HasReplica(options.follower->fetch.follower))) {
    // The follower may know about an assignment that has not reached this broker yet, so the error is
    // retriable.
    const bool has_epoch = options.current_leader_epoch != kNoLeaderEpoch;
    fetched.status =
        Refusal(has_epoch ? kafka::ErrorCode::kUnknownLeaderEpoch : kafka::ErrorCode::kNotLeaderOrFollower);
  }
  if (ok() && !ReadForFetch(local_, role_, options, /*may_block=*/false, fetched)) {
    // The batch headers or index pages are not cached. The read is repeated on an I/O thread, which holds
    // the lane but does not block the event loop.
    co_await OnIoThread(local_.pool(),
                        [&] { ReadForFetch(local_, role_, options, /*may_block=*/true, fetched); });
  }
  Notifications notifications;
  LeaderState::Proposal proposal;
  if (options.follower && ok() && !fetched.diverging_epoch) {
    DOHLE_CHECK(role_.leads() && leader == role_.leader_state());
    FollowerFetch& fetch = options.follower->fetch;
    fetched.catching_up = !leader->replication().InSync(fetch.follower);
    fetched.withheld_by_quota = fetched.catching_up && options.follower->throttled;
    if (fetched.withheld_by_quota) fetched.records = {};
    fetch.fetch_offset = options.offset;
    fetch.gets_records = fetched.records.length > 0;
    const bool reaches_end = fetch.gets_records ? !fetched.has_more : fetched.at_end;
    leader->replication().SetLeftBehind(fetch.follower, fetched.withheld_by_quota || !reaches_end);
    if (!options.follower->update_follower_state) {
      if (fetched.catching_up) leader->UpdateHighWatermark(notifications);
    } else if (!leader->OnFetch(fetch, notifications, proposal)) {
      fetched.status = Refusal(kafka::ErrorCode::kNotLeaderOrFollower);
    }
    fetched.high_watermark = local_.high_watermark();
  }
  if (fetched.compaction && (fetched.catching_up || options.for_rebuild)) HoldTombstones();
  fetched.changes = changes();
  if (listener != nullptr && ok()) {
    FetchListeners& listeners = options.follower ? leader->followers() : local_.consumers();
    if (fetched.withheld_by_quota) {
      listeners.Remove(listener);
    } else {
      listeners.Add(listener);
    }
  }
  // Records that are not in the page cache are loaded on an I/O thread below, so that sendfile does not block
  // the event loop. The check is skipped for a short unflushed range at the end of the log. The kernel is
  // unlikely to have evicted that range, and the check would add system calls to the most frequent kind of
  // fetch.
  const bool fresh =
      fetched.records.length == 0 || (fetched.records.length < kMinProbedTailBytes && !fetched.has_more &&
                                      options.offset >= local_.log().recovery_point());
  LeaveAndNotify(in_lane, std::move(notifications));
  Send(std::move(proposal));
  if (!fresh && !fetched.records.file->SeemsCached(fetched.records.position, fetched.records.length))
    co_await OnIoThread(local_.pool(), [&fetched] { LoadIntoPageCache(fetched.records); });
  co_return fetched;
}

env::Task<void> Partition::RemoveListener(std::shared_ptr<FetchListener> listener) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  local_.consumers().Remove(listener);
  if (LeaderState* leader = role_.leader_state()) leader->followers().Remove(listener);
}

env::Task<std::vector<ReadReplica>> Partition::ReadReplicas(Offset offset) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  LeaderState* leader = role_.leader_state();
  const Leadership& leadership = role_.leadership();
  const bool outdated = role_.context().may_be_outdated();
  std::vector<ReadReplica> replicas;
  if (leader == nullptr) {
    // A follower that may be out of sync sends the consumer back to the leader. The consumer would otherwise
    // stay with a follower that receives no records. The Java client would stay for metadata.max.age.ms.
    const bool follows = VisibleLeader(leadership.leader) != kNoNode && leadership.leader != role_.node_id();
    if (follows && (outdated || !Contains(leadership.in_sync_replicas, role_.node_id())))
      replicas.push_back({leadership.leader});
    co_return replicas;
  }
  replicas = leader->replication().ReadReplicas(offset, leader->View());
  // If this broker's metadata may be outdated, it keeps the consumer. When the controller is unreachable, the
  // followers doubt their metadata too, and would send the consumer back.
  if (outdated) replicas.resize(1);
  // If a reader has asked compaction to keep the tombstones, that reader may be an in-sync follower that is
  // rebuilding its log. Such a follower sends consumers back to the leader, so the leader serves them itself.
  if (local_.HoldsTombstones(role_.context().NowMs()) && !local_.needs_rebuild()) replicas.resize(1);
  co_return replicas;
}

env::Task<StatusOr<PartitionBounds>> Partition::CheckEpochAndBounds(LeaderEpoch current_leader_epoch,
                                                                    bool only_from_leader, bool for_broker) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  DOHLE_CO_RETURN_IF_ERROR(CheckLeaderEpoch(local_, role_, current_leader_epoch, only_from_leader));
  if (only_from_leader && MayHaveSuccessor(role_)) co_return Refusal(kafka::ErrorCode::kNotLeaderOrFollower);
  if (!for_broker) DOHLE_CO_RETURN_IF_ERROR(local_.CheckNotRestoring());
  co_return PartitionBounds{.high_watermark = local_.high_watermark(),
                            .last_stable_offset = local_.LastStableOffset(),
                            .log_start_offset = local_.log().log_start_offset(),
                            .log_end_offset = local_.log().log_end_offset(),
                            .high_watermark_lags = role_.high_watermark_lags()};
}

env::Task<Status> Partition::WithLog(LogQuery query, bool only_from_leader) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!role_.MayQueryLog(only_from_leader)) co_return local_.NotLeaderError();
  co_return query(local_.log(), local_.high_watermark());
}

env::Task<Status> Partition::SearchLog(LogQuery query, bool only_from_leader) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!role_.MayQueryLog(only_from_leader)) co_return local_.NotLeaderError();
  Status searched =
      co_await OnIoThread(local_.pool(), [&] { return query(local_.log(), local_.high_watermark()); });
  local_.RequestVerificationAfter(searched);
  co_return searched;
}

env::Task<Status> Partition::Inspect(absl::FunctionRef<Status(const ReplicaAccess&)> inspect) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (!local_.usable()) co_return local_.UnusableError();
  const ReplicaAccess access{local_.log(), local_.damage(), role_.leadership(), local_.high_watermark(),
                             local_.GapsExpected()};
  const uint32_t old_repair_count = access.damage.repair_count();
  Status inspected = co_await OnIoThread(local_.pool(), [&] { return inspect(access); });
  // A repair never truncates the log.
  DOHLE_CHECK(access.high_watermark <= access.log.log_end_offset());
  // A move may have copied the damage before it was found, so the copy starts again after a repair.
  if (access.damage.repair_count() != old_repair_count) future_replica_.InvalidateFrom(Offset(0));
  // A repair may have rebuilt the producer state, from which the last stable offset follows.
  access.log.RestoreHighWatermark(access.high_watermark);
  if (env::IsDeviceFailure(inspected)) local_.ReportFailure("verification or repair", inspected);
  local_.PublishDamage();
  co_return inspected;
}

env::Task<PartitionSummary> Partition::Summarize() {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  PartitionSummary summary{name(), topic_id_, directory_id()};
  summary.offline = !local_.offline_cause().ok();
  if (!local_.usable()) co_return summary;
  const storage::Log& log = local_.log();
  summary.leader = role_.leads();
  summary.leader_epoch = role_.leadership().leader_epoch;
  summary.log_start_offset = log.log_start_offset();
  summary.local_start_offset = log.local_start_offset();
  summary.log_end_offset = log.log_end_offset();
  summary.high_watermark = local_.high_watermark();
  summary.last_stable_offset = local_.LastStableOffset();
  summary.size_bytes = log.size_bytes();
  summary.has_keys = log.HasKeys();
  // The key order statistics are left out during a restore. The consumer groups have no committed offsets
  // then, so the operator would wrongly conclude that no group is waiting for a new partition.
  if (key_gate_ != nullptr && !log.config().restoring())
    summary.key_order = key_gate_->Statistics(role_.context().NowMs());
  summary.segment_count = log.segment_count();
  summary.producer_ids = log.producer_count();
  // In a mirror or during a restore, a transaction can be open merely because its marker has not been copied
  // yet. It must not be reported as hanging.
  if (!log.config().copied())
    summary.oldest_transaction_timestamp_ms = log.producers().oldest_transaction_timestamp_ms();
  if (summary.leader) {
    summary.retention = storage::MeasureRetentionHeadroom(log.segments(), log.log_start_offset(),
                                                          log.log_end_offset(), log.config());
  }
  if (const storage::FutureLog* future = future_replica_.future()) {
    const int64_t lag = log.log_end_offset() - future->progress().end_offset;
    summary.future = FutureSummary{future->directory_id(), future->progress().size_bytes, lag};
  }
  co_return summary;
}

env::Task<std::vector<storage::PartitionCheckpoint>> Partition::Checkpoints() {
  std::vector<storage::PartitionCheckpoint> checkpoints;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (local_.usable()) checkpoints.emplace_back(local_.Checkpoint()).topic_id = topic_id_;
  if (checkpoints.empty() || future_replica_.future() == nullptr) co_return checkpoints;
  // The next start uses the entry for the future log only if the copy is complete and has replaced the
  // current log.
  storage::PartitionCheckpoint future = checkpoints.front();
  future.directory_id = future_replica_.future()->directory_id();
  DOHLE_CHECK(future.directory_id != checkpoints.front().directory_id);
  future.recovery_point = future_replica_.future()->progress().recovery_point;
  future.inventory = {};
  future.log_start_offset = local_.log().log_start_offset();
  if (future.cleaned_to) future.cleaned_to = std::min(*future.cleaned_to, future.recovery_point);
  checkpoints.push_back(std::move(future));
  co_return checkpoints;
}

// ---- Changes of the ISR

env::Task<void> Partition::CheckFollowers() {
  if (!has_followers()) co_return;
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (role_.leader_state() == nullptr) co_return;
  Notifications notifications;
  LeaderState::Proposal proposal = role_.leader_state()->CheckFollowers(notifications);
  LeaveAndNotify(in_lane, std::move(notifications));
  Send(std::move(proposal));
}

env::Task<void> Partition::OnBrokerUnfenced(NodeId broker) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  LeaderState* leader = role_.leader_state();
  if (leader == nullptr) co_return;
  LeaderState::Proposal proposal = leader->replication().ProposeExpansionAfterUnfencing(
      broker, leader->View(), role_.context().broker_state);
  // The follower can rejoin the ISR only after a recent fetch, so its current long poll must end.
  Notifications notifications;
  if (!proposal) notifications.to_wake = leader->followers().Live();
  LeaveAndNotify(in_lane, std::move(notifications));
  Send(std::move(proposal));
}

env::Task<void> Partition::OnFollowerOffline(NodeId broker) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  LeaderState* leader = role_.leader_state();
  if (leader == nullptr) co_return;
  leader->replication().OnFollowerOffline(broker);
  Notifications notifications;
  leader->UpdateHighWatermark(notifications);
  LeaveAndNotify(in_lane, std::move(notifications));
}

env::Task<bool> Partition::TryHandOver(LeaderEpoch leader_epoch, Offset required_end) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  LeaderState* leader = role_.leader_state();
  if (leader == nullptr || role_.leadership().leader_epoch != leader_epoch) co_return false;
  if (!leader->replication().CanHandOver(leader->View())) co_return false;
  role_.set_resigning(true);
  if (role_.deposed()) co_return true;
  LeaderState::Proposal proposal = leader->replication().ProposeHandover(leader->View(), required_end);
  in_lane.Leave();
  if (proposal)
    log::Info("replica", "Handing over the leadership of {}, because this replica is damaged.",
              ToString(name()));
  Send(std::move(proposal));
  co_return true;
}

env::Task<void> Partition::EndHandover() {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  role_.set_resigning(false);
}

env::Task<void> Partition::HandOverAfterFailedCopy(LeaderEpoch leader_epoch, Status failure) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (role_.leadership().leader_epoch != leader_epoch || role_.deposed()) co_return;
  LeaderState::Proposal proposal = HandOverAfter(failure);
  in_lane.Leave();
  Send(std::move(proposal));
}

void Partition::Send(LeaderState::Proposal proposal) {
  if (!proposal || role_.context().isr_updates == nullptr) return;
  DOHLE_CHECK(role_.context().executor != nullptr);
  env::Spawn(*role_.context().executor, Propose(shared_from_this(), std::move(proposal)));
}

env::Task<void> Partition::Propose(std::shared_ptr<Partition> partition, LeaderState::Proposal proposal) {
  IsrUpdates& updates = *partition->role_.context().isr_updates;
  while (proposal) {
    proposal->isr.partition = partition->name();
    proposal->isr.topic_id = partition->topic_id_;
    const StatusOr<IsrUpdateResult> result = co_await updates.Propose(std::move(proposal->isr));
    if (!result.ok()) co_return;  // The broker is stopping.
    proposal = co_await partition->HandleIsrUpdateResult(proposal->id, *result);
  }
}

env::Task<LeaderState::Proposal> Partition::HandleIsrUpdateResult(uint64_t id,
                                                                  const IsrUpdateResult& result) {
  env::LaneGuard in_lane = co_await local_.EnterLane();
  if (role_.leader_state() == nullptr) co_return std::nullopt;
  Notifications notifications;
  const Replication::Outcome outcome = role_.OnIsrUpdateResult(id, result, notifications);
  // The controller has reported a newer leader, and a full disk can keep the corresponding metadata from
  // arriving. The waiting fetches and the idle fetch sessions are therefore notified now, so that the
  // consumers get an error and look for the new leader.
  if (role_.deposed()) {
    local_.MarkChanged();
    for (auto& consumer : local_.consumers().Live()) notifications.to_wake.push_back(std::move(consumer));
  }
  LeaveAndNotify(in_lane, std::move(notifications));
  if (outcome != Replication::Outcome::kRetry) co_return std::nullopt;
  log::Warning("replica", "The ISR update of {} failed with {} and will be retried.", ToString(name()),
               kafka::Name(result.error));
  auto pause = std::make_shared<env::OneShot<bool>>();
  co_await pause->WaitFor(kProposeAgainAfter);
  env::LaneGuard in_lane_again = co_await local_.EnterLane();
  if (role_.leader_state() == nullptr) co_return std::nullopt;
  co_return role_.leader_state()->replication().ProposalToRetry(id);
}

}  // namespace dohle::replica
