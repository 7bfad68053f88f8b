// The decisions of one term of the active controller about the journal. ActiveJournal performs the I/O, and reports
// its results here. The class is a pure state machine, and is not thread-safe. It makes these promises:
//
// - Brokers get the catalog only after the takeover is durable and the metadata names the archive.
// - A controller that has been fenced, or whose journal has lost a commit, never uses the archive again in its term.
// - A failure is reported only if it lasts, and only if this controller has proved afterwards that it is active.
// - No object is deleted until every active broker has reported that it misses no records.
#pragma once

#include <map>
#include <string>

#include "broker/archive/journal/catalog_messages.h"
#include "broker/archive/journal/proposals.h"

namespace dohle::archive {

// A request waits this long for the store. An attempt that fails after a longer time counts as a lasting failure.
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

  // Returns whether the controller must try to prove that it is active before it calls OnAttempt().
  bool NeedsProof(const Attempt& attempt) const;
  // `proven` is true if that proof has succeeded. Returns the time for which the loop must back off.
  absl::Duration OnAttempt(const Attempt& attempt, bool proven);

  // Returns whether the controller must prove that it is active before it calls OnRequest().
  bool NeedsProof(const CatalogRequest& request) const;
  void OnRequest(const CatalogRequest& request, const metadata::MetadataImage& image);

  // Adds `proposal` to the next commit, unless the commits fail or too many proposals are waiting.
  void Enqueue(std::shared_ptr<Proposal> proposal);
  // Moves the waiting proposals into the next commit, and returns them.
  const Proposals& BeginCommit();
  // Forgets those proposals. If `decided` is true, their results are final.
  void EndCommit(bool decided);
  // Returns whether no undecided proposal could make a replica rely on the catalog wrongly.
  bool IsSettled(const metadata::MetadataImage& image) const;
  bool RoundInDoubt() const;

  // Implements GarbageCollector::MayDelete.
  bool MayDelete(const metadata::MetadataImage& image, const PartitionId* partition) const;
  // Returns whether brokers may rely on the catalog.
  bool Serves() const;
  // `readers` is an error if a broker cannot read the archive, and `objects` if its objects need attention.
  ArchiveHealth Health(const Status& readers, const Status& objects) const;

 private:
  struct Failures {
    int count = 0;   // The number of attempts in a row that have failed.
    Status lasting;  // It is OK until several of them, or a slow one, have failed.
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
  // The highest sequence of each archive that a broker has received from an earlier controller.
  std::map<Uuid, int64_t> witnessed_;
  std::map<NodeId, bool> records_missing_;  // The last report of each broker that has this term's catalog.
};

}  // namespace dohle::archive
