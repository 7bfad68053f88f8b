// Replicas tracks, on the leader, the replication progress of each voter and observer. It also tracks whether
// a majority of the voters is still fetching (check-quorum).
//
// The class performs no I/O and is not thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "broker/raft/types.h"

namespace dohle::raft {

// The state of one replica as DescribeQuorum reports it (KIP-836).
struct ReplicaProgress {
  ReplicaKey key;
  std::optional<Offset> log_end_offset;
  int64_t last_fetch_ms = -1;  // -1 if the replica has never fetched.
  int64_t last_caught_up_ms = -1;
};

class ReplicaTracker {
 public:
  // `local` is the leader. `timeout_ms` is how long it may go without fetches from a majority of the voters.
  ReplicaTracker(ReplicaKey local, int64_t timeout_ms, int64_t now_ms);

  // Records a fetch by the replica `key` at `offset`, which acknowledges all earlier records. `leader_end` is
  // the leader's log end offset.
  void Fetched(const VoterSet& voters, const ReplicaKey& key, Offset offset, Offset leader_end,
               int64_t now_ms);
  // Records contact with a replica for check-quorum, without changing its replication progress.
  void RecordContact(const VoterSet& voters, const ReplicaKey& key, int64_t now_ms);
  // Carries the progress of each voter over to its new key after the upgrade to kraft.version 1 has given the
  // voters directory ids.
  void AssignDirectoryIds(const VoterSet& voters);
  // Restarts the check-quorum timer. Call it when the leader stops being the only voter, because the timer
  // was not maintained until then.
  void ResetCheckQuorumTimer(int64_t now_ms);

  // Returns the largest offset that at least `needed` voters have reached, or kNoOffset if there is none yet.
  // `local_end` is the leader's own offset, which counts only if the leader is a voter.
  Offset ReplicatedTo(const VoterSet& voters, size_t needed, Offset local_end) const;
  // Returns whether `key` is an observer that has caught up at least once and has fetched within the last
  // hour.
  bool IsCaughtUpObserver(const VoterSet& voters, const ReplicaKey& key, int64_t now_ms) const;
  // Returns the time at which the leader must resign unless a majority fetches first. Returns INT64_MAX if
  // the leader is the only voter.
  int64_t majority_deadline_ms(const VoterSet& voters) const;
  // Returns the time of the voter's last fetch, or -1 if it has not fetched.
  int64_t LastFetchMs(const VoterSet& voters, const ReplicaKey& voter) const;

  // Returns the other voters as preferred successors, in descending order of their log end offsets.
  std::vector<ReplicaKey> Successors(const VoterSet& voters) const;
  std::vector<ReplicaProgress> DescribeVoters(const VoterSet& voters, Offset log_end, int64_t now_ms) const;
  std::vector<ReplicaProgress> DescribeObservers(const VoterSet& voters, int64_t now_ms) const;
  // Removes the observers that have not fetched for five minutes.
  void RemoveInactiveObservers(const VoterSet& voters, int64_t now_ms);

 private:
  struct Progress {
    Offset end;
    int64_t last_fetch_ms = -1;
    int64_t last_caught_up_ms = -1;
    Offset leader_end_then = kNoOffset;  // The leader's log end offset at the last fetch.
  };

  const Progress* Find(const ReplicaKey& key) const;
  // Removes the observers with the node id `id`. It is called when that node fetches with a new directory id,
  // so that the progress of its old disk cannot qualify it as a voter.
  void RemoveObserversWithId(const VoterSet& voters, NodeId id);
  void CountForMajority(const VoterSet& voters, const ReplicaKey& key, int64_t now_ms);

  ReplicaKey local_;
  int64_t timeout_ms_;
  int64_t majority_deadline_ms_;
  std::set<NodeId>
      fetched_voters_;  // The voters that have fetched since the check-quorum timer was last reset.
  std::map<ReplicaKey, Progress> progress_;
};

}  // namespace dohle::raft
