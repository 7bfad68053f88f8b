// Collects the known and the suspected damage in one replica. It decides which ranges to verify, when to
// attempt a repair, and how to respond to fetches in the meantime.
//
// Every reader of the log reports here: fetches, ListOffsets, the group coordinator, the cleaner, recovery
// and the scrubber. ReplicaRepairer takes the resulting checks and repairs from here and reports their
// results.
//
// The class is a pure state machine that belongs to the lane of its partition. Times are monotonic
// milliseconds.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/storage/files/damage.h"
#include "lib/base/ids.h"
#include "lib/base/on_demand.h"

namespace dohle::replica {

// A request to verify `max_bytes` of the log, starting at the offset `from`. The default value stands for the
// whole log.
struct VerificationRequest {
  Offset from{0};
  uint64_t max_bytes = UINT64_MAX;
  // True if the cause is a read of the log that failed with an error that indicates damage. It is false for
  // weaker evidence, such as a client that keeps fetching the same offset, or a finding at startup. If the
  // verification after a failed read finds no damage, the tracker stops expecting a repair (see
  // DamageTracker::ExpectsRepair()).
  bool read_failed = false;

  friend bool operator==(const VerificationRequest&, const VerificationRequest&) = default;
};

// Describes the response to a fetch at a certain offset.
struct ReadDecision {
  enum class Action : uint8_t {
    kServe,    // Return the records below `upper_bound`.
    kRetry,    // Return a retriable error, because a repair is expected soon.
    kCorrupt,  // Return CORRUPT_MESSAGE.
  };
  Action action = Action::kServe;
  Offset upper_bound{INT64_MAX};
};

class DamageTracker {
 public:
  // Readers of a damaged range are asked to retry for this long after the first attempt to repair it.
  static constexpr int64_t kMaxRetriableMs = 30'000;
  // A range is abandoned after this many failed attempts. Waiting for another replica does not count.
  static constexpr int kMaxFailures = 5;
  // An offset that is damaged again after this many repairs is abandoned, because the disk is unreliable.
  static constexpr int kMaxRepairsOfOneOffset = 3;
  // The limit for the number of damaged ranges, and separately for the number of queued verifications.
  // Further reports are dropped. The damage is found again by a later read or by the scrubber.
  static constexpr size_t kMaxEntries = 32;

  enum class Failure : uint8_t {
    kBlocked,    // Another replica did not respond, or the local disk has no space for lost records.
    kNoSpace,    // The local disk has no space for records that another replica has.
    kPostponed,  // Another replica has not committed the records yet, or the log has changed in the meantime.
    kFailed,     // No other replica has an intact copy, or the local disk has refused the copy.
    kImpossible,  // The partition has no other replica.
  };

  // Records the problems that Log::Open() has noticed. Missing ranges become known damage, and suspect
  // offsets become verification requests.
  void Load(const storage::LoadFindings& findings);

  // Queues a verification. The request is dropped if it is a duplicate or if the queue is full.
  void RequestVerification(VerificationRequest verification);

  // Records that a fetch at `offset` has returned `bytes` of records. The broker sends records without
  // reading them, so it cannot see that they are corrupt. A client that sees it fetches the same offset again
  // and again. The tracker therefore remembers the last four offsets, and requests a verification of the
  // returned bytes if the repeated fetches of one offset span at least 200 ms. It repeats that at most every
  // ten seconds.
  //
  // Returns true if a verification was requested, which changes has_work(). `now_ms` is a function that
  // returns the time, so that the usual fetch of a new offset does not have to read the clock.
  template <typename Clock>
  bool RecordFetch(Offset offset, uint64_t bytes, const Clock& now_ms) {
    auto& fetches = recent_fetches_.Mutable();
    for (RecentFetch& recent : fetches) {
      if (recent.offset == offset) return RecordRepeatedFetch(recent, bytes, now_ms());
    }
    fetches[next_recent_fetch_++ % fetches.size()] = {offset, kNever};
    return false;
  }

  // Records damage that has been seen. Returns false if it was already known or if the list is full.
  bool Add(const storage::Damage& damage);

  // Marks the known gap `damage` as lost records, because compaction cannot explain it. Readers then wait for
  // its repair, as they do for the missing ranges that Load() has recorded (see DecideRead()).
  void MarkLost(const storage::Damage& damage);

  // Forgets the damage outside [local_start_offset, log_end_offset).
  void Trim(Offset local_start_offset, Offset log_end_offset);

  // Decides how to respond to a fetch at `offset`. `can_wait` is false if another broker sends the fetch to
  // repair its own replica. Such a fetch is never asked to retry.
  //
  // Load() and MarkLost() mark some gaps as lost records. A consumer never skips such a gap while its repair
  // can still succeed. A follower skips the gap once all replicas have responded for kMaxRetriableMs without
  // providing the records, because the high watermark may be unable to advance without that follower.
  ReadDecision DecideRead(Offset offset, bool can_wait, bool from_follower = false) const;

  // Decides how to respond to a fetch whose read of the log has just failed. Returns true if the client
  // should receive a retriable error because a repair is likely, and false if it should receive the read
  // error.
  //
  // - If damage is known, the result is true until the repair of every range has been abandoned or has taken
  //   longer than kMaxRetriableMs.
  // - If no damage is known, the result is true, because the verification that the failed read triggers will
  //   probably find some. If such a verification finds nothing, the result becomes false, so that clients do
  //   not retry forever.
  bool ExpectsRepair() const;

  // Returns true if retention and compaction must wait because a repair is pending. Two kinds of repair do
  // not count:
  // - The repair has been abandoned.
  // - The repair has had kMaxFailures attempts and lacks disk space, which retention and compaction can free.
  bool HasRepairableDamage() const;
  // Returns the lowest offset of the damage that HasRepairableDamage() counts, or INT64_MAX if there is none.
  Offset FirstRepairableOffset() const;
  // Returns the lowest damaged offset from `from` on, even if its repair was abandoned, or INT64_MAX if there
  // is none.
  Offset FirstDamagedOffset(Offset from) const;

  // Removes and returns the oldest verification request. Returns nothing if there is none, or if the pause
  // after the previous verification has not ended. The caller verifies the range, passes any damage to Add(),
  // and then calls FinishVerification().
  std::optional<VerificationRequest> TakeVerificationRequest(int64_t now_ms);
  // Records that the verification of `verification` ran from `started_ms` to `now_ms`. This starts a pause of
  // nine times that duration, and of at least 500 ms, so that clients cannot keep the disk busy with
  // verifications. If `verification.read_failed` is true, it also records whether any known damage explains
  // the failed read (see ExpectsRepair()).
  void FinishVerification(const VerificationRequest& verification, int64_t started_ms, int64_t now_ms);

  // Returns the next damage to repair if an attempt is due. The caller reports the result with one of the
  // following two functions.
  std::optional<storage::Damage> NextRepair(int64_t now_ms) const;
  // Records that the segment with the offsets [base_offset, end_offset) is intact now. `changed` is false if
  // the other replicas have only confirmed its content.
  void RecordRepair(const storage::Damage& damage, Offset base_offset, Offset end_offset, bool changed);
  // Records a failed attempt and schedules the next one with backoff. Returns true if the repair is now
  // abandoned until the broker restarts.
  bool RecordFailure(const storage::Damage& damage, Failure failure, int64_t now_ms);

  // Returns the damage that was added since the last call, so that the caller can log it.
  std::vector<storage::Damage> TakeUnreported();
  // Returns the new content of the damage checkpoint file if the file is out of date, and nothing otherwise.
  // The content is all known damage, and an empty list means that the file must be removed. An empty list is
  // held back while verifications are queued, because they may confirm the entries in the existing file.
  // Any other list also contains the entries of that file that have not been verified yet.
  //
  // The tracker assumes that the caller writes the result. If the write fails, the caller must call Load()
  // with `has_damage_checkpoint` set, so that the next call returns the content again.
  std::optional<std::vector<storage::Damage>> TakeCheckpoint();

  // Returns true if any damage is known, including abandoned damage.
  bool damaged() const { return !lists_->entries.empty(); }
  // Returns true if ReplicaRepairer has anything to do, now or later.
  bool has_work() const;
  // Returns true if other replicas have confirmed a gap, which means that the topic was once compacted.
  bool gaps_confirmed() const { return gaps_confirmed_; }
  uint32_t repair_count() const { return repair_count_; }

 private:
  static constexpr int64_t kNever = INT64_MIN;

  // The progress of the repair of one damaged range, which determines the response to fetches of that range.
  enum class State : uint8_t {
    // A repair is expected soon. Fetches receive a retriable error.
    kRepairPending,
    // The first attempt to repair the range was at least kMaxRetriableMs ago, and all attempts have failed.
    // The repairer keeps trying, but clients are no longer asked to retry. A fetch of unreadable batches
    // receives CORRUPT_MESSAGE. A fetch at a gap or at a batch with a wrong leader epoch receives the stored
    // records, unless the gap is a known loss (see DecideRead()).
    kOverdue,
    // No further attempt is made until the broker restarts. Fetches are handled as for kOverdue.
    kAbandoned
  };
  struct Entry {
    storage::Damage damage;
    State state = State::kRepairPending;
    bool lost = false;  // True if the range is a gap that compaction cannot explain.
    bool reported = false;
    // True if the repair is waiting for disk space. Retention and compaction then do not wait for it.
    bool needs_space = false;
    int attempts = 0;
    int failures = 0;
    int64_t first_attempt_ms = kNever;
    int64_t next_attempt_ms = kNever;
  };
  struct RecentFetch {
    Offset offset{-1};
    int64_t check_after_ms = kNever;
  };
  // These lists stay empty in a replica that has never been suspected of damage.
  struct Lists {
    std::vector<Entry> entries;
    std::vector<VerificationRequest> verification_requests;
    // The entries of the previous run's damage checkpoint whose verification has not finished.
    std::vector<storage::Damage> unverified;
    std::vector<Offset> repaired_offsets;
  };

  bool RecordRepeatedFetch(RecentFetch& recent, uint64_t bytes, int64_t now_ms);

  OnDemand<Lists> lists_;
  OnDemand<std::array<RecentFetch, 4>> recent_fetches_;
  int64_t next_check_ms_ = kNever;
  uint32_t repair_count_ = 0;
  uint8_t next_recent_fetch_ = 0;
  bool checkpoint_outdated_ = false;
  bool gaps_confirmed_ = false;
  bool unexplained_failure_ = false;  // A read has failed, but the verification found no damage.
};

}  // namespace dohle::replica
