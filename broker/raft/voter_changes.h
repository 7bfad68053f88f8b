// VoterChanges validates the requests that ask a leader to change the voter set, computes the new set, and
// tracks the change until it is committed (KIP-853). A change adds or removes at most one voter. If each change
// is committed before the next one begins, the majorities of consecutive voter sets therefore overlap.
//
// An object lasts for one epoch. The class is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <optional>
#include <utility>

#include "broker/raft/messages.h"
#include "broker/raft/replica_tracker.h"

namespace dohle::raft {

struct VoterChangeDecision {
  RaftError error = RaftError::kNone;
  // The voter set to append. If this field is empty and there is no error, the change is already complete.
  std::optional<VoterSet> voters = std::nullopt;
  std::optional<int16_t> kraft_version = std::nullopt;  // The new kraft.version, if it changes.
};

class VoterChanges {
 public:
  // `config` and `membership` must outlive this object.
  VoterChanges(const RaftConfig& config, const Membership& membership);

  // Validates `change`. If the result has a voter set, the change is in progress until End() is called. A
  // report from a static voter counts as contact with that voter in `replicas`.
  VoterChangeDecision Begin(const VoterChange& change, ReplicaTracker& replicas, int64_t now_ms);
  // Reports that a voters record was appended at `offset`.
  void OnAppended(Offset offset);
  // Ends the change in progress, and returns whether there was one.
  bool End() { return std::exchange(pending_, std::nullopt).has_value(); }
  // Corrects the directory id that a static voter has reported with the one in its fetch. Raising
  // kraft.version stores the reported ids, and wrong ids would leave the quorum without a majority forever.
  void OnFetch(const ReplicaKey& replica);

  bool in_progress() const { return pending_.has_value(); }
  // Returns whether a change is in progress and its record is below `high_watermark`.
  bool IsCommitted(Offset high_watermark) const;
  // Returns the time at which the change in progress times out, or INT64_MAX if there is none.
  int64_t deadline_ms() const { return in_progress() ? pending_->deadline_ms : INT64_MAX; }

 private:
  struct PendingChange {
    Offset offset;  // The offset of the record, or kNoOffset until the driver has appended it.
    int64_t deadline_ms;
  };

  VoterChangeDecision Add(const Voter& voter, const ReplicaTracker& replicas, int64_t now_ms) const;
  VoterChangeDecision Remove(const ReplicaKey& key) const;
  VoterChangeDecision Update(const Voter& voter, ReplicaTracker& replicas, int64_t now_ms);
  VoterChangeDecision Raise(const RaiseKraftVersionRequest& request) const;
  bool is_static() const { return membership_.kraft_version() < 1; }
  // Returns whether `voter` has an endpoint and supports the current kraft.version.
  bool IsUsable(const Voter& voter) const;

  const RaftConfig& config_;
  const Membership& membership_;
  std::optional<PendingChange> pending_;
  // With kraft.version 0, the log cannot hold a voter set. The voters report their details to each new leader
  // instead (KAFKA-16538). A voter's directory id is zero here until the voter has reported.
  VoterSet reported_;
};

}  // namespace dohle::raft
