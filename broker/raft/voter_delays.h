// VoterDelays stretches the timeouts of Raft while other voters are alive but slow (lib/base/patience.h). An election
// makes all nodes connect to the new leader, so it would prolong the overload that has caused it.
//
// Only a message that has arrived proves a delay, so a voter that has failed stretches nothing. The class is not
// thread-safe. Times are milliseconds on a monotonic clock.
#pragma once

#include <cstdint>
#include <map>

#include "broker/raft/config.h"
#include "lib/base/patience.h"

namespace dohle::raft {

class VoterDelays {
 public:
  explicit VoterDelays(const RaftTimeouts& timeouts) : timeouts_(timeouts) {}

  // Records that a message of `voter` is due from now on, unless one is due already.
  void Expect(NodeId voter, int64_t now_ms);
  // Records a message of any node.
  void OnMessage(NodeId from, int64_t now_ms);
  // Expects no message of `voter` any more, because it is known to have failed.
  void Forget(NodeId voter) { expected_since_ms_.erase(voter); }

  // Returns `timeout_ms`, multiplied by the factor by which the fetch timeout has grown.
  int64_t StretchMs(int64_t timeout_ms, int64_t now_ms) const;

 private:
  RaftTimeouts timeouts_;
  std::map<NodeId, int64_t> expected_since_ms_;
  Patience patience_;
};

}  // namespace dohle::raft
