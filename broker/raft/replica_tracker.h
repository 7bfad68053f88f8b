// ReplicaTracker tracks, on the leader, the replication progress of each voter and observer. It also tracks
// whether a majority of the voters is still fetching (check-quorum).
//
// The class performs no I/O and is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/raft/membership.h"

namespace dohle::raft {

class ReplicaTracker {
 public:
  // `timeout_ms` is how long the leader may go without fetches from a majority of the voters. `membership`
  // must outlive this object.
  ReplicaTracker(const Membership& membership, int64_t timeout_ms, int64_t now_ms)
      : membership_(membership), timeout_ms_(timeout_ms), majority_deadline_ms_(now_ms + timeout_ms) {}

  // Records a fetch by the replica `key` at `offset`, which acknowledges all earlier records. `leader_end` is
  // the leader's log end offset. Fetches with a negative node id are ignored.
  void RecordFetch(const ReplicaKey& key, Offset offset, Offset leader_end, int64_t now_ms);
  // Records contact with a replica for check-quorum, without changing its replication progress.
  void RecordContact(const ReplicaKey& key, int64_t now_ms);
  // Carries the progress of each voter over to its new key after the upgrade to kraft.version 1 has given the
  // voters directory ids.
  void AssignDirectoryIds();
  // Restarts the check-quorum timer. Call it when the leader stops being the only voter, because the timer
  // was not maintained until then.
  void ResetCheckQuorumTimer(int64_t now_ms);
  // Replaces the constructor's `timeout_ms`, also for the running timer.
  void SetTimeout(int64_t timeout_ms) {
    majority_deadline_ms_ += timeout_ms - std::exchange(timeout_ms_, timeout_ms);
  }
  // Removes the observers that have not fetched for five minutes.
  void RemoveInactiveObservers(int64_t now_ms);

  // Returns the largest offset that a majority of the voters has reached, or kNoOffset if there is none yet.
  // `local_end` is the leader's own offset, which counts only if the leader is a voter.
  Offset ReplicatedTo(Offset local_end) const;
  // Returns whether `key` is an observer that has caught up at least once and has fetched within the last
  // hour.
  bool IsCaughtUpObserver(const ReplicaKey& key, int64_t now_ms) const;
  // Returns the time at which the leader must resign unless a majority fetches first. Returns INT64_MAX if
  // the leader is the only voter.
  int64_t majority_deadline_ms() const {
    return membership_.is_only_voter() ? INT64_MAX : majority_deadline_ms_;
  }
  // Returns the other voters as preferred successors, in descending order of their log end offsets.
  std::vector<ReplicaKey> Successors() const;
  // Returns the progress of all voters. The leader is reported as caught up at `log_end`.
  std::vector<ReplicaProgress> DescribeVoters(Offset log_end, int64_t now_ms) const;
  std::vector<ReplicaProgress> DescribeObservers(int64_t now_ms) const;

 private:
  struct Progress {
    Offset end = kNoOffset;
    int64_t last_fetch_ms = -1;
    int64_t last_caught_up_ms = -1;
    Offset leader_end_at_last_fetch = kNoOffset;
  };

  // Returns the progress of `key`, which has the default values if the replica has not fetched.
  Progress ProgressOf(const ReplicaKey& key) const;
  // Returns the voter that `key` identifies, or null. With kraft.version 0, voters have no directory id and
  // the node id is sufficient.
  const Voter* FindVoter(const ReplicaKey& key) const;
  bool IsObserver(const ReplicaKey& key) const { return FindVoter(key) == nullptr; }
  bool IsLeader(const Voter& voter) const;
  void MakeRoomForObserver(NodeId id);

  const Membership& membership_;
  int64_t timeout_ms_;
  int64_t majority_deadline_ms_;
  // The voters that have fetched since the check-quorum timer was last reset.
  std::set<NodeId> fetched_voters_;
  std::map<ReplicaKey, Progress> progress_;
};

}  // namespace dohle::raft
