// Switches for the individual safety rules of Raft. They exist so that raft_simulation_test.cc can show that
// the simulation detects a violation when any one rule is disabled. Only tests may disable a rule.
#pragma once

namespace dohle::raft {

struct RaftRules {
  // A vote is written to disk before it is granted.
  bool persist_votes = true;
  // A voter rejects a candidate whose log is behind its own log.
  bool log_up_to_date = true;
  // The leader counts replicas only to commit records of its own epoch.
  bool commit_own_epoch = true;
  // A voter votes for at most one candidate in each epoch.
  bool one_vote_per_epoch = true;
  // Elections and commits need more than half of the voters. If false, half of them are enough.
  bool majority = true;
  // A voter that votes in a newer epoch stops following the leader of an older epoch.
  bool leave_older_epoch = true;
  // A change of the voter set must be committed before the next one starts.
  bool one_change_at_a_time = true;
  // The leader counts its own copy of a record only after it has flushed the record.
  bool count_own_flushed_only = true;
};

}  // namespace dohle::raft
