// SharePartition is the state machine with which the leader of a partition delivers its records to one share group
// (KIP-932). It does no I/O. The caller reads the log, passes the time, and performs the writes.
//
// The class keeps these promises, even if writes fail, time out, or take effect late:
//   - A record is finished only by an acknowledgement or by the delivery limit, or because the log does not have it.
//   - At most one member holds a record.
//   - If the group has dead letters (KIP-1191), a record that is rejected or reaches the delivery limit is finished only
//     after the caller has dealt with its letter. The exception is a record that a member has accepted before, if the
//     write of that acceptance has failed.
//   - No leader delivers a record again after its acceptance or rejection was confirmed.
//
// The last promise relies on the share coordinator in one case. If a write takes effect after a later one, its start
// offset must be ignored. Apache Kafka before 4.4 moves the start offset back instead.
//
// Times are monotonic and in milliseconds. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/share/delivery/in_flight_records.h"
#include "broker/share/delivery/record_selection.h"

namespace dohle::share {

// The offsets of a batch in the log. Unless the batch is skipped, its offsets without records are delivered like records,
// and the client acknowledges them as gaps.
struct LogBatch {
  Offset first;
  Offset last;
  // True if the batch has no records for the group, for example because they were aborted.
  bool skipped = false;
};

// The part of the log that an acquisition needs.
struct ReadPlan {
  Offset offset;
  int64_t offsets = 0;  // The number of offsets to read from `offset` on. Some of them may not be available.
};

struct AcknowledgementBatch {
  Offset first;
  Offset last;
  std::span<const int8_t> types;  // It has one AcknowledgeType for all offsets, or one for each offset.
};

// Returns whether the batches of a request are in ascending order and have valid types.
bool AreWellFormed(std::span<const AcknowledgementBatch> batches, bool allows_renewal);

struct AcknowledgeResult {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  std::string_view message;  // It is Apache Kafka's text for the error, and is static.
  // If true, the outcome is that of the next write that TakeWrite() returns.
  bool awaits_write = false;
};

// Consecutive records that need the same kind of dead letter. Both ends are inclusive.
struct DeadLetterRange {
  int64_t size() const { return last.value() - first.value() + 1; }

  Offset first;
  Offset last;
  int16_t delivery_count = 0;
  bool rejected = false;  // Otherwise the records have reached the delivery limit.
};

// Numbers of records, for metrics. Acknowledgements count once they are confirmed.
struct DeliveryCounts {
  int64_t accepted = 0;
  int64_t released = 0;
  int64_t rejected = 0;
  int64_t renewed = 0;
  int64_t redelivered = 0;  // SharePartition leaves this count to the caller, which knows what it has sent.
  int64_t lock_timeouts = 0;
  int64_t reached_limit = 0;
  // The writer of the dead letters provides the remaining counts.
  int64_t written_letters = 0;
  int64_t dropped_letters = 0;
  int64_t letter_requests = 0;
  int64_t failed_letter_requests = 0;
};

class SharePartition {
 public:
  static constexpr int64_t kNever = INT64_MAX;
  // The last batch of an acquisition may exceed `max_record_locks` by this many offsets, and is cut there.
  static constexpr int64_t kMaxExcessRecords = 50'000;
  // An upper bound for the memory of one run.
  static constexpr size_t kBytesPerRun = 2 * sizeof(RecordRun);

  // `stored` is the result of SharePersister::Read(), with the epoch of this leader. If it has no start offset,
  // `reset_offset` is used, and nothing is delivered until that offset is stored.
  SharePartition(const ShareState& stored, Offset reset_offset);

  void set_settings(const DeliverySettings& settings) { settings_ = settings; }
  // Decides whether the records that are given up from now on need dead letters.
  void set_dead_letters(bool enabled) { dead_letters_ = enabled; }

  // Returns what to read for Acquire(), or nothing if no record could be acquired whatever the log contains.
  std::optional<ReadPlan> PlanRead(const AcquireOptions& options) const;
  // Locks available records for a member, and returns them in ascending order. `batches` are all batches that the
  // log has from `read_offset` up to the last of them. `read_offset` must come from PlanRead(), but other calls may
  // have happened since then. The result can be empty although a new plan would find records.
  std::vector<AcquiredRange> Acquire(const AcquireOptions& options, Offset read_offset,
                                     std::span<const LogBatch> batches, int64_t now_ms);
  // Reverts an acquisition whose records were never sent, so that it does not count as a delivery.
  void UndoAcquire(MemberHandle member, std::span<const AcquiredRange> ranges);

  // Applies all `batches`, which must be well-formed, or none of them. Offsets below the start offset are ignored.
  AcknowledgeResult Acknowledge(MemberHandle member, std::span<const AcknowledgementBatch> batches,
                                int64_t now_ms);
  // Ends the locks of a member whose session has ended.
  void ReleaseMember(MemberHandle member, int64_t now_ms);
  // Ends the locks that have expired.
  void ExpireLocks(int64_t now_ms);
  // Gives up the records that retention or DeleteRecords has removed, except those that wait for a dead letter.
  void SetLogStart(Offset log_start, int64_t now_ms);

  // Returns false if the result of SharePersister::ReadSummary() shows that the stored state has been replaced. A
  // state that was deleted and created again can have the same state epoch and start offset, but has no leader epoch.
  bool Continues(const ShareState& summary) const {
    return summary.state_epoch == state_epoch_ && summary.leader_epoch != kNoLeaderEpoch &&
           summary.start_offset >= stored_start_ && summary.start_offset <= written_start_;
  }
  // Returns the update for SharePersister::Write() if one is due. Only one write is in progress at a time, and the
  // next one combines all changes since then.
  std::optional<ShareState> TakeWrite(int64_t now_ms);
  // Reports the end of the write. After a failure, the members hold their acknowledged records again, unless the
  // locks have ended during the write. The other changes are written again after a delay.
  void OnWriteEnded(bool succeeded, int64_t now_ms);

  // Returns the oldest records whose dead letters are due, in ascending order. The state of these records is stored, so
  // the next leader repeats the letters if this one fails. After a result that is not empty, the next one is empty until
  // OnDeadLettersEnded() is called.
  std::vector<DeadLetterRange> TakeDeadLetters(int64_t now_ms);
  // Archives `finished`, which are the parts of the taken records that need no further letter. If the attempt has
  // `failed`, the next one is delayed.
  void OnDeadLettersEnded(std::span<const DeadLetterRange> finished, bool failed, int64_t now_ms);

  // Returns the time at which to call ExpireLocks(), TakeWrite() and TakeDeadLetters(), or kNever. It may be earlier
  // than necessary.
  int64_t next_deadline_ms() const {
    return std::min(
        {next_expiry_ms_, writing_ ? kNever : write_due_ms_, sending_letters_ ? kNever : letters_due_ms_});
  }
  // Returns true if no record is locked or waits for its dead letter, and all changes are stored. The object may then be
  // discarded.
  bool is_idle() const {
    return records_.acquired() == 0 && !writing_ && write_due_ms_ == kNever && letters_due_ms_ == kNever;
  }
  const InFlightRecords& records() const { return records_; }
  // Returns the memory that the object can reach without another acquisition.
  size_t max_bytes() const { return (records_.run_count() + records_.acquired()) * kBytesPerRun; }
  // Returns the events since the previous call.
  DeliveryCounts TakeCounts() { return std::exchange(counts_, {}); }

 private:
  void RequestWrite(int64_t now_ms) { write_due_ms_ = std::min(write_due_ms_, now_ms); }
  bool MayAcquire(const RecordRun& run, MemberHandle member) const;
  // Returns the offset from which `max_record_locks` admits no new record.
  Offset LockLimit() const { return records_.start() + settings_.max_record_locks; }
  // Offers the available offsets in [first, last] to `selection`. Returns false if it is complete.
  bool Select(const AcquireOptions& options, Offset first, Offset last, RecordSelection& selection) const;
  // Archives the available offsets in [first, last], which have no record that the group may see.
  void Skip(Offset first, Offset last, int64_t now_ms);
  AcknowledgeResult CheckAcknowledgement(MemberHandle member, const AcknowledgementBatch& batch) const;
  void ApplyAcknowledgement(RecordRun& run, AcknowledgeType type, int64_t now_ms);
  void ConfirmAcknowledgement(RecordRun& run);
  // These two methods return the next state of `run`, and record the cause of a dead letter in it.
  DeliveryState StateAfterRelease(RecordRun& run) const;
  DeliveryState GiveUp(RecordRun& run, RecordRun::Cause cause) const;
  void StartLock(RecordRun& run, int64_t now_ms);

  const int32_t state_epoch_;
  const LeaderEpoch leader_epoch_;
  DeliverySettings settings_;
  InFlightRecords records_;
  Offset stored_start_;  // The start offset of the last write that has succeeded, or of the loaded state.
  // The start offset of the last write. It never decreases, because a write that has failed may have taken effect,
  // and the coordinator has then discarded the states below that offset.
  Offset written_start_;
  bool writing_ = false;
  int64_t write_due_ms_ = kNever;
  int64_t next_expiry_ms_ = kNever;  // No lock ends earlier, except those that wait for a write.
  bool dead_letters_ = false;
  bool sending_letters_ = false;
  int64_t letters_due_ms_ = kNever;  // It is kNever only if no stored run waits for its dead letters.
  int64_t letter_failures_ = 0;      // The number of consecutive attempts that have failed.
  DeliveryCounts counts_;
};

}  // namespace dohle::share
