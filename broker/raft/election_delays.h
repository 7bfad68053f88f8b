// ElectionDelays chooses how long a voter waits before it starts an election. The delays keep voters from
// competing with each other. They depend on which nodes are known to be dead, and on how many elections this
// node has lost in a row.
//
// The class is not thread-safe. All results are durations in milliseconds.
#pragma once

#include <cstdint>
#include <set>

#include "broker/raft/config.h"
#include "lib/base/xoshiro.h"

namespace dohle::raft {

class ElectionDelays {
 public:
  ElectionDelays(NodeId local, const RaftTimeouts& timeouts, uint64_t random_seed)
      : local_(local), timeouts_(timeouts), random_(random_seed) {}

  // Returns a random duration between one and two election timeouts.
  int64_t RandomTimeoutMs();
  // Returns how long a pre-vote round lasts if there is no leader. A prospective node does not fetch, so the
  // first rounds are short. Later rounds get longer, so that voters with a slow round trip can still win one.
  int64_t ShortPreVoteTimeoutMs() const;
  // Returns the delay when `leader` is known to have resigned or died. All voters learn this at about the
  // same time. Each voter therefore gets its own time slot, so that the first can win before the next starts.
  int64_t StaggeredDelayMs(const VoterSet& voters, NodeId leader);
  // Returns the delay of the voter at `position` among the `count` preferred successors of a resigned leader.
  // `position` equals `count` if the voter is not listed. The first successor does not wait.
  int64_t SuccessorDelayMs(size_t position, size_t count) const;
  // Returns a random delay whose range doubles with each lost election. has_lost_election() must be true.
  int64_t BackoffMs();

  void RecordLostElection() { ++lost_elections_; }
  void ResetBackoff() { lost_elections_ = 0; }
  bool has_lost_election() const { return lost_elections_ > 0; }

  // These methods track the nodes whose processes are known to be dead. Such nodes get no time slot.
  void MarkDead(NodeId id) { dead_nodes_.insert(id); }
  void MarkAlive(NodeId id) { dead_nodes_.erase(id); }
  bool IsDead(NodeId id) const { return dead_nodes_.contains(id); }

 private:
  // Returns a uniformly distributed number in [0, bound_ms), or 0 if that range is empty.
  int64_t RandomMs(int64_t bound_ms) { return bound_ms <= 0 ? 0 : random_.Between(0, bound_ms - 1); }
  // Returns the approximate duration of one network round trip and one disk write.
  int64_t slot_ms() const;

  NodeId local_;
  RaftTimeouts timeouts_;
  Xoshiro random_;
  int64_t lost_elections_ = 0;
  std::set<NodeId> dead_nodes_;
};

}  // namespace dohle::raft
