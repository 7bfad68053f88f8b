// Makes the decisions about the journal during one term of the active controller. ActiveJournal performs the
// I/O, and reports the results to this class. The class is a pure state machine, and is not thread-safe. It
// guarantees the following:
//
// - Brokers get the catalog only after this controller's first commit (the takeover) is durable, and the
//   metadata has the id of the archive.
// - If another writer has taken the journal over, or the journal has lost a commit, the controller does not
//   use the archive again in this term.
// - A failure is reported only if it persists, and only if this controller has proved afterwards that it is
//   still active.
// - No object is deleted until every unfenced broker has reported that the catalog has all the remote records
//   of its partitions.
#pragma once

#include <map>
#include <string>

#include "broker/archive/journal/catalog_messages.h"
#include "broker/archive/journal/proposals.h"

namespace dohle::archive {

// A broker's request waits at most this long for the store. If an iteration of a loop fails after a longer
// time, the failure counts as persistent at once.
inline constexpr absl::Duration kMaxRequestWait = absl::Seconds(8);
// An idle controller checks the store at this interval.
inline constexpr absl::Duration kProbeInterval = absl::Seconds(55);

class JournalTerm {
 public:
  // The state only ever advances in this order.
  enum class State : uint8_t {
    kTakingOver,  // The first commit of this term is not known to be durable.
    kAnchoring,   // The metadata has yet to name the archive.
    kServing,
    kHalted,  // This controller must not use the archive for the rest of its term.
    kEnded,
  };
  // The result of one iteration of a loop.
  struct Attempt {
    enum class Loop : uint8_t { kCommits, kMaintenance };

    Loop loop = Loop::kCommits;
    Status status;
    absl::Duration duration;
  };

  // `url` only appears in messages.
  JournalTerm(std::string url, LeaderEpoch epoch) : url_(std::move(url)), epoch_(epoch) {}

  State state() const { return state_; }
  bool running() const { return state_ < State::kHalted; }
  // Returns true unless the commits fail persistently.
  bool commits_work() const { return commits_.lasting.ok(); }
  bool may_maintain() const { return state_ == State::kServing && commits_work(); }
  // Returns the sequence of this term's first commit, or -1.
  int64_t takeover_sequence() const { return takeover_sequence_; }
  // Returns the reason for kHalted, or OK.
  const Status& halt() const { return halt_; }

  // Returns an error if a broker has seen a commit after `last`, which is the last one in the bucket.
  Status CheckNoLostCommits(const CommitHeader& last) const;
  // These events may also arrive after the term has halted or ended.
  void OnTakeover(const CommitHeader& commit, env::MonotonicTime now);
  void OnAnchored();
  void End() { state_ = State::kEnded; }

  // Returns whether the bucket must be checked before the next commit.
  bool NeedsProbe(env::MonotonicTime now) const { return commits_.count > 0 || now >= next_probe_; }
  env::MonotonicTime next_probe() const { return next_probe_; }
  void RequestProbe(env::MonotonicTime now) { next_probe_ = now; }
  void OnProbe(env::MonotonicTime now) { next_probe_ = now + kProbeInterval; }

  // Returns true if the failure in `attempt` is serious enough to be reported. The caller must then try to
  // prove that this controller is still active, and pass the outcome to OnAttempt().
  bool NeedsProof(const Attempt& attempt) const;
  // Records the result of one iteration of a loop, and returns the time for which the loop must back off.
  // `proven` is true if NeedsProof() has asked for a proof that this controller is still active, and that
  // proof has succeeded.
  absl::Duration OnAttempt(const Attempt& attempt, bool proven);

  // Returns whether the controller must prove that it is active before it calls OnRequest().
  bool NeedsProof(const CatalogRequest& request) const;
  void OnRequest(const CatalogRequest& request, const metadata::MetadataImage& image);

  // Adds `proposal` to the next commit, unless the commits fail or too many proposals are waiting.
  void Enqueue(std::shared_ptr<Proposal> proposal);
  // Moves the waiting proposals into the next commit, and returns them.
  const Proposals& BeginCommit();
  // Ends the commit that BeginCommit() has begun, and releases its proposals. If `decided` is true, their
  // results are final, and the proposals are marked as done.
  void EndCommit(bool decided);
  // Returns true if the catalog may be sent to a broker that has asked for a fresh one. That is not so while
  // an undecided proposal could still truncate an archived log, or change a partition whose uncleanly elected
  // leader is recovering records from the bucket.
  bool IsSettled(const metadata::MetadataImage& image) const;
  bool RoundInDoubt() const;

  // Implements GarbageCollector::MayDelete.
  bool MayDelete(const metadata::MetadataImage& image, const PartitionId* partition) const;
  // Returns whether brokers may rely on the catalog.
  bool Serves() const;
  // Returns the health of the archive. It combines the state of this term with two findings of the caller.
  // `readers` is an error if a registered broker cannot read the archive. `objects` is an error if stored
  // objects are unusable or cannot be deleted.
  ArchiveHealth Health(const Status& readers, const Status& objects) const;

 private:
  struct Failures {
    int count = 0;  // The number of attempts in a row that have failed.
    // The error to report. It stays OK until several attempts in a row, or one slow attempt, have failed.
    Status lasting;
  };

  bool IsFenced(const Attempt& attempt) const;
  bool IsFromOtherTerm(const CommitHeader& known) const;
  int64_t Witnessed(const Uuid& archive_id) const;
  void HaltIfCommitsAreLost();
  void Halt(Status reason);

  const std::string url_;
  const LeaderEpoch epoch_;
  State state_ = State::kTakingOver;
  Status halt_;
  Uuid archive_id_;
  int64_t takeover_sequence_ = -1;
  env::MonotonicTime next_probe_;
  Failures commits_;
  Failures maintenance_;
  Proposals queued_;
  Proposals staged_;
  // For each archive id, the highest commit sequence that a broker has received from an earlier controller.
  // If the bucket lacks that commit, the journal has lost it.
  std::map<Uuid, int64_t> witnessed_;
  // The latest CatalogRequest::records_missing of each broker that has received the catalog in this term.
  std::map<NodeId, bool> records_missing_;
};

}  // namespace dohle::archive
