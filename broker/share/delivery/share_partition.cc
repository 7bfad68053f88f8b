#include "broker/share/delivery/share_partition.h"

#include <algorithm>

#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::share {
namespace {

using kafka::ErrorCode;
using Cause = RecordRun::Cause;
using Write = RecordRun::Write;

constexpr int64_t kWriteRetryDelayMs = 1000;
constexpr Backoff kDeadLetterBackoff = Backoff::FromMs(100, 2000);
constexpr size_t kMaxDeadLetterRanges = 1000;
// The delay of a write if a test has disabled the rule store_before_confirming.
constexpr int64_t kUnsafeWriteDelayMs = 5000;
// Larger values in a stored state are damaged, and would overflow.
constexpr Offset kMaxStoredOffset{INT64_MAX / 2};
constexpr int16_t kMaxStoredDeliveryCount = INT16_MAX - 1;

bool HasType(const AcknowledgementBatch& batch, AcknowledgeType type) {
  return std::ranges::find(batch.types, static_cast<int8_t>(type)) != batch.types.end();
}

AcknowledgeResult InvalidState(std::string_view message) { return {ErrorCode::kInvalidRecordState, message}; }

constexpr std::string_view kOffsetNotAcquired =
    "The offset cannot be acknowledged. The offset is not acquired.";

// Explains why a member cannot acknowledge `run`. Apache Kafka's text depends on whether it has split the batch.
AcknowledgeResult RefuseAcknowledgement(const RecordRun& run) {
  const bool is_whole_batch = run.size() == run.batch_records;
  if (run.state != DeliveryState::kAcquired || run.acknowledgement) {
    return InvalidState(is_whole_batch
                            ? "The batch cannot be acknowledged. The batch is not in the acquired state."
                            : kOffsetNotAcquired);
  }
  return InvalidState(is_whole_batch ? "Member is not the owner of batch record"
                                     : "Member is not the owner of offset");
}

// Appends what the coordinator should store for `run` from `start` on.
void AppendStateBatch(const RecordRun& run, Offset start, std::vector<StateBatch>& batches) {
  StateBatch batch{std::max(run.first, start), run.last, run.future_state(), run.delivery_count};
  if (batch.state == DeliveryState::kAcquired) {
    // The run was acquired again before its release was stored.
    batch.state = DeliveryState::kAvailable;
    --batch.delivery_count;
  }
  if (batch.state == DeliveryState::kAvailable && batch.delivery_count == 0) return;
  StateBatch* previous = batches.empty() ? nullptr : &batches.back();
  if (previous != nullptr && previous->last_offset + 1 == batch.first_offset &&
      previous->state == batch.state && previous->delivery_count == batch.delivery_count) {
    previous->last_offset = batch.last_offset;
  } else {
    batches.push_back(batch);
  }
}

}  // namespace

bool AreWellFormed(std::span<const AcknowledgementBatch> batches, bool allows_renewal) {
  const auto max_type =
      static_cast<int8_t>(allows_renewal ? AcknowledgeType::kRenew : AcknowledgeType::kReject);
  Offset previous_last = kNoOffset;
  for (const AcknowledgementBatch& batch : batches) {
    // As in Apache Kafka, a batch that repeats only the previous offset passes here, and fails later.
    if (batch.first > batch.last || batch.first < previous_last || batch.types.empty()) return false;
    const uint64_t distance =
        static_cast<uint64_t>(batch.last.value()) - static_cast<uint64_t>(batch.first.value());
    if (batch.types.size() > 1 && distance != batch.types.size() - 1) return false;
    if (std::ranges::any_of(batch.types, [&](int8_t type) { return type < 0 || type > max_type; }))
      return false;
    previous_last = batch.last;
  }
  return true;
}

SharePartition::SharePartition(const ShareState& stored, Offset reset_offset)
    : state_epoch_(stored.state_epoch),
      leader_epoch_(stored.leader_epoch),
      records_(
          std::min(stored.start_offset >= Offset(0) ? stored.start_offset : reset_offset, kMaxStoredOffset)),
      stored_start_(records_.start()),
      written_start_(records_.start()) {
  DOHLE_CHECK(records_.start() >= Offset(0));
  if (stored.start_offset < Offset(0) && DOHLE_RULE(persist_start_offset)) {
    stored_start_ = kNoOffset;
    write_due_ms_ = 0;
  }
  for (const StateBatch& batch : stored.batches) {
    const Offset first = std::max(batch.first_offset, records_.end());
    if (batch.last_offset < first || batch.last_offset > kMaxStoredOffset) continue;
    records_.ExtendTo(batch.last_offset + 1);
    records_.Change(first, batch.last_offset, [&](RecordRun& run) {
      run.batch_first = run.first;
      run.batch_records = run.size();
      run.delivery_count = std::clamp<int16_t>(batch.delivery_count, 0, kMaxStoredDeliveryCount);
      if (IsFinished(batch.state) || batch.state == DeliveryState::kArchiving) run.state = batch.state;
      if (run.state == DeliveryState::kArchiving) letters_due_ms_ = 0;
    });
  }
  records_.DropFinished();
  // A write that seemed to fail may have finished the first records. They would otherwise count as lag forever.
  if (records_.start() > written_start_) write_due_ms_ = 0;
}

bool SharePartition::MayAcquire(const RecordRun& run, MemberHandle member) const {
  if (run.state == DeliveryState::kAvailable) return true;
  return !DOHLE_RULE(lock_acquired_records) && run.state == DeliveryState::kAcquired &&
         !run.acknowledgement && run.delivery_count == 1 && member != kNoMember && member != run.member;
}

std::optional<ReadPlan> SharePartition::PlanRead(const AcquireOptions& options) const {
  DOHLE_CHECK(options.max_records > 0);
  if (stored_start_ == kNoOffset) return std::nullopt;
  std::optional<ReadPlan> plan;
  int64_t wanted = options.max_records;
  const auto include = [&](Offset first, int64_t records) {
    if (!plan) plan = ReadPlan{first};
    plan->offsets = first.value() + records - plan->offset.value();
    wanted -= records;
  };
  if (records_.available() > 0 || !DOHLE_RULE(lock_acquired_records)) {
    records_.Visit(records_.start(), records_.end(), [&](const RecordRun& run) {
      if (!MayAcquire(run, options.member)) return true;
      const bool is_isolated = IsIsolated(run.delivery_count, settings_);
      const bool is_taken_whole = run.delivery_count > 0 && !options.record_limit;
      if (!is_isolated || !plan)
        include(run.first, is_taken_whole ? run.size() : std::min(run.size(), wanted));
      if (is_isolated) wanted = 0;
      return wanted > 0;
    });
  }
  const int64_t room = std::min(wanted, LockLimit().value() - records_.end().value());
  if (room > 0) include(records_.end(), room);
  return plan;
}

bool SharePartition::Select(const AcquireOptions& options, Offset first, Offset last,
                            RecordSelection& selection) const {
  bool wants_more = true;
  if (first < records_.end()) {
    records_.Visit(first, last, [&](const RecordRun& run) {
      if (MayAcquire(run, options.member))
        wants_more = selection.Offer(run, std::max(first, run.first), std::min(last, run.last));
      return wants_more;
    });
  }
  if (!wants_more || last < records_.end()) return wants_more;
  const Offset first_new = std::max(first, records_.end());
  if (first_new >= LockLimit()) return false;
  const Offset last_new = std::min(last, LockLimit() - 1 + (options.record_limit ? 0 : kMaxExcessRecords));
  return selection.Offer(RecordRun(), first_new, last_new) && last_new == last;
}

void SharePartition::Skip(Offset first, Offset last, int64_t now_ms) {
  records_.ExtendTo(last + 1);
  records_.Change(first, last, [&](RecordRun& run) {
    if (run.state != DeliveryState::kAvailable) return;
    run.state = DeliveryState::kArchived;
    run.write = Write::kQueued;
    RequestWrite(now_ms);
  });
  records_.DropFinished();
}

std::vector<AcquiredRange> SharePartition::Acquire(const AcquireOptions& options, Offset read_offset,
                                                   std::span<const LogBatch> batches, int64_t now_ms) {
  DOHLE_CHECK(options.member != kNoMember && stored_start_ != kNoOffset && read_offset <= records_.end());
  RecordSelection selection(options, settings_);
  Offset next = read_offset;
  for (const LogBatch& batch : batches) {
    next = std::max(next, records_.start());
    if (batch.last < next) continue;
    if (next >= std::max(records_.end(), LockLimit())) break;
    const Offset first_visible = batch.skipped ? batch.last + 1 : std::max(next, batch.first);
    if (next < first_visible) Skip(next, first_visible - 1, now_ms);
    if (!batch.skipped && !Select(options, first_visible, batch.last, selection)) break;
    next = batch.last + 1;
  }
  std::vector<AcquiredRange> ranges = selection.Take();
  for (const AcquiredRange& range : ranges) {
    records_.ExtendTo(range.last + 1);
    records_.Change(range.first, range.last, [&](RecordRun& run) {
      DOHLE_CHECK(MayAcquire(run, options.member) && run.delivery_count + 1 == range.delivery_count);
      if (run.delivery_count == 0) {
        run.batch_first = range.first;
        run.batch_records = range.size();
      }
      run.state = DeliveryState::kAcquired;
      run.member = options.member;
      run.delivery_count = range.delivery_count;
      run.may_undo = true;
      StartLock(run, now_ms);
    });
  }
  return ranges;
}

void SharePartition::StartLock(RecordRun& run, int64_t now_ms) {
  run.lock_end_ms = now_ms + settings_.lock_duration_ms;
  next_expiry_ms_ = std::min(next_expiry_ms_, run.lock_end_ms);
}

void SharePartition::UndoAcquire(MemberHandle member, std::span<const AcquiredRange> ranges) {
  for (const AcquiredRange& range : ranges) {
    records_.Change(range.first, range.last, [&](RecordRun& run) {
      if (!run.is_held_by(member) || !run.may_undo || run.delivery_count != range.delivery_count) return;
      run.state = DeliveryState::kAvailable;
      --run.delivery_count;
    });
  }
}

AcknowledgeResult SharePartition::CheckAcknowledgement(MemberHandle member,
                                                       const AcknowledgementBatch& batch) const {
  if (batch.last < records_.start()) return {};
  if (records_.run_count() == 0)
    return InvalidState("Batch record not found. The request batch offsets are not found in the cache.");
  if (batch.first >= records_.end())
    return {ErrorCode::kInvalidRequest,
            "Batch record not found. The first offset in request is past acquired records."};
  if (batch.last >= records_.end())
    return {ErrorCode::kInvalidRequest,
            "Batch record not found. The last offset in request is past acquired records."};
  AcknowledgeResult result;
  records_.Visit(batch.first, batch.last, [&](const RecordRun& run) {
    if (!run.is_held_by(member) || run.acknowledgement) result = RefuseAcknowledgement(run);
    return result.error == ErrorCode::kNone;
  });
  if (result.error == ErrorCode::kNone && !settings_.may_renew && HasType(batch, AcknowledgeType::kRenew))
    return InvalidState("Renewing acquisition locks is not enabled for the group.");
  return result;
}

AcknowledgeResult SharePartition::Acknowledge(MemberHandle member,
                                              std::span<const AcknowledgementBatch> batches, int64_t now_ms) {
  DOHLE_CHECK(member != kNoMember);
  for (size_t i = 0; i < batches.size(); ++i) {
    const AcknowledgeResult refusal = CheckAcknowledgement(member, batches[i]);
    if (refusal.error != ErrorCode::kNone) return refusal;
    if (i > 0 && batches[i].first <= batches[i - 1].last && batches[i].first >= records_.start())
      return InvalidState(kOffsetNotAcquired);
  }
  bool needs_write = false;
  for (const AcknowledgementBatch& batch : batches) {
    // The next leader would deliver the ignored offsets again unless it finds the present start offset.
    if (batch.first < records_.start() && stored_start_ < records_.start()) needs_write = true;
    for (size_t begin = 0, end = 0; begin < batch.types.size(); begin = end) {
      while (end < batch.types.size() && batch.types[end] == batch.types[begin]) ++end;
      const auto type = static_cast<AcknowledgeType>(batch.types[begin]);
      const Offset last = batch.types.size() == 1 ? batch.last : batch.first + static_cast<int64_t>(end - 1);
      records_.Change(batch.first + static_cast<int64_t>(begin), last, [&](RecordRun& run) {
        ApplyAcknowledgement(run, type, now_ms);
        needs_write = needs_write || type != AcknowledgeType::kRenew;
      });
    }
  }
  if (!needs_write) return {};
  if (!DOHLE_RULE(store_before_confirming)) {
    records_.DropFinished();
    RequestWrite(now_ms + kUnsafeWriteDelayMs);
    return {};
  }
  RequestWrite(now_ms);
  return {.awaits_write = true};
}

DeliveryState SharePartition::StateAfterRelease(RecordRun& run) const {
  const bool has_attempts_left = run.delivery_count < settings_.delivery_count_limit;
  return has_attempts_left && DOHLE_RULE(keep_unfinished_records) ? DeliveryState::kAvailable
                                                                  : GiveUp(run, Cause::kDeliveryLimit);
}

DeliveryState SharePartition::GiveUp(RecordRun& run, Cause cause) const {
  run.cause = cause;
  return dead_letters_ ? DeliveryState::kArchiving : DeliveryState::kArchived;
}

void SharePartition::ApplyAcknowledgement(RecordRun& run, AcknowledgeType type, int64_t now_ms) {
  DOHLE_CHECK(run.state == DeliveryState::kAcquired && !run.acknowledgement);
  if (type == AcknowledgeType::kRenew) {
    counts_.renewed += run.size();
    return StartLock(run, now_ms);
  }
  run.acknowledgement = type;
  run.acknowledged_state = DeliveryState::kArchived;
  if (type == AcknowledgeType::kAccept) run.acknowledged_state = DeliveryState::kAcknowledged;
  if (type == AcknowledgeType::kRelease) run.acknowledged_state = StateAfterRelease(run);
  if (type == AcknowledgeType::kReject) run.acknowledged_state = GiveUp(run, Cause::kRejected);
  run.write = Write::kQueued;
  run.may_undo = false;
  if (!DOHLE_RULE(store_before_confirming)) ConfirmAcknowledgement(run);
}

void SharePartition::ConfirmAcknowledgement(RecordRun& run) {
  const AcknowledgeType type = *std::exchange(run.acknowledgement, std::nullopt);
  run.state = run.acknowledged_state;
  if (type == AcknowledgeType::kAccept) counts_.accepted += run.size();
  if (type == AcknowledgeType::kReject) counts_.rejected += run.size();
  if (type == AcknowledgeType::kRelease) counts_.released += run.size();
  if (type == AcknowledgeType::kRelease && run.state != DeliveryState::kAvailable)
    counts_.reached_limit += run.size();
}

void SharePartition::ReleaseMember(MemberHandle member, int64_t now_ms) {
  records_.ChangeAll([&](RecordRun& run) {
    if (!run.is_held_by(member)) return;
    run.member = kNoMember;
    run.lock_end_ms = next_expiry_ms_ = now_ms;
  });
  ExpireLocks(now_ms);
}

void SharePartition::ExpireLocks(int64_t now_ms) {
  if (now_ms < next_expiry_ms_) return;
  next_expiry_ms_ = kNever;
  records_.ChangeAll([&](RecordRun& run) {
    if (run.state != DeliveryState::kAcquired || run.acknowledgement) return;
    if (run.lock_end_ms > now_ms) {
      next_expiry_ms_ = std::min(next_expiry_ms_, run.lock_end_ms);
      return;
    }
    // No member waits for a confirmation, so the change need not wait for its write.
    run.state = StateAfterRelease(run);
    run.write = Write::kQueued;
    RequestWrite(now_ms);
    if (run.member != kNoMember) counts_.lock_timeouts += run.size();
    if (run.state != DeliveryState::kAvailable) counts_.reached_limit += run.size();
  });
  records_.DropFinished();
}

void SharePartition::SetLogStart(Offset log_start, int64_t now_ms) {
  if (log_start <= records_.start()) return;
  Offset kept = log_start;
  records_.Visit(records_.start(), log_start - 1, [&kept](const RecordRun& run) {
    if (run.future_state() != DeliveryState::kArchiving) return true;
    kept = run.first;
    return false;
  });
  if (kept > records_.start()) RequestWrite(now_ms);
  records_.DropBelow(kept);
  Skip(kept, log_start - 1, now_ms);
}

std::optional<ShareState> SharePartition::TakeWrite(int64_t now_ms) {
  if (writing_ || write_due_ms_ > now_ms) return std::nullopt;
  writing_ = true;
  write_due_ms_ = kNever;
  // The start offset anticipates the acknowledgements, so that a write usually has no batches.
  ShareState update{state_epoch_, leader_epoch_, std::max(written_start_, records_.start())};
  int64_t finished = 0;
  records_.ChangeAll([&](RecordRun& run) {
    DOHLE_CHECK(run.write != Write::kSent && (!run.acknowledgement || run.write == Write::kQueued));
    const bool is_queued = run.write == Write::kQueued;
    if (is_queued) run.write = Write::kSent;
    if (run.last < update.start_offset) return;
    if (IsFinished(run.future_state())) {
      if (run.first <= update.start_offset) {
        update.start_offset = run.last + 1;
        return;
      }
      finished += run.size();
    }
    if (is_queued) AppendStateBatch(run, update.start_offset, update.batches);
  });
  update.delivery_complete_count = static_cast<int32_t>(std::min<int64_t>(finished, INT32_MAX));
  written_start_ = update.start_offset;
  return update;
}

void SharePartition::OnWriteEnded(bool succeeded, int64_t now_ms) {
  DOHLE_CHECK(writing_);
  writing_ = false;
  if (succeeded) stored_start_ = written_start_;
  if (!succeeded) RequestWrite(now_ms + kWriteRetryDelayMs);
  records_.ChangeAll([&](RecordRun& run) {
    if (run.write != Write::kSent) return;
    run.write = succeeded ? Write::kDone : Write::kQueued;
    if (succeeded && run.future_state() == DeliveryState::kArchiving && letters_due_ms_ == kNever)
      letters_due_ms_ = now_ms;
    if (!run.acknowledgement) return;
    if (succeeded) return ConfirmAcknowledgement(run);
    run.acknowledgement.reset();
    next_expiry_ms_ = std::min(next_expiry_ms_, run.lock_end_ms);
  });
  records_.DropFinished();
  ExpireLocks(now_ms);
}

std::vector<DeadLetterRange> SharePartition::TakeDeadLetters(int64_t now_ms) {
  std::vector<DeadLetterRange> ranges;
  if (sending_letters_ || letters_due_ms_ > now_ms) return ranges;
  records_.Visit(records_.start(), records_.end(), [&](const RecordRun& run) {
    if (run.state != DeliveryState::kArchiving || run.write != Write::kDone) return true;
    // Apache Kafka guesses the cause of an earlier leader in the same way.
    const bool rejected = run.cause == Cause::kUnknown ? run.delivery_count < settings_.delivery_count_limit
                                                       : run.cause == Cause::kRejected;
    ranges.push_back({run.first, run.last, run.delivery_count, rejected});
    return ranges.size() < kMaxDeadLetterRanges;
  });
  sending_letters_ = !ranges.empty();
  if (ranges.empty()) letters_due_ms_ = kNever;
  return ranges;
}

void SharePartition::OnDeadLettersEnded(std::span<const DeadLetterRange> finished, bool failed,
                                        int64_t now_ms) {
  DOHLE_CHECK(sending_letters_);
  sending_letters_ = false;
  letters_due_ms_ = now_ms + (failed ? kDeadLetterBackoff.DelayMs(letter_failures_) : 0);
  letter_failures_ = failed ? letter_failures_ + 1 : 0;
  for (const DeadLetterRange& range : finished) {
    records_.Change(range.first, range.last, [&](RecordRun& run) {
      DOHLE_CHECK(run.state == DeliveryState::kArchiving && run.write == Write::kDone);
      run.state = DeliveryState::kArchived;
      run.write = Write::kQueued;
      RequestWrite(now_ms);
    });
  }
  records_.DropFinished();
}

}  // namespace dohle::share
