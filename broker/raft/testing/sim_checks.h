// SimChecks verifies the invariants of a simulated quorum while the simulation runs. It is used only in
// tests. The invariants come from the TLA+ specifications of Raft and KRaft: election safety, log matching,
// leader completeness, state machine safety, monotonic epochs and high watermarks, and one vote per epoch.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/raft/raft.h"
#include "broker/raft/testing/sim_log.h"

namespace dohle::raft {

class SimChecks {
 public:
  void OnVote(const ReplicaKey& voter, LeaderEpoch epoch, const ReplicaKey& candidate);
  void OnLeader(NodeId leader, LeaderEpoch epoch, const SimLog& log);
  void OnAppend(NodeId node, const SimLog& log);  // Checks the last record of `log`.
  void OnTruncate(NodeId node, const SimLog& log, Offset offset, Offset high_watermark);
  void OnCommit(NodeId node, LeaderEpoch epoch, Offset before, Offset offset, const SimLog& log);
  void OnEpoch(NodeId node, LeaderEpoch epoch);
  void Forget(NodeId node) { epochs_.erase(node); }  // Call this when the node gets an empty disk.

  // Returns a description of the first violated invariant, if any.
  const std::optional<std::string>& violation() const { return violation_; }
  Offset committed() const { return Offset(static_cast<int64_t>(committed_.size())); }
  size_t leaders() const { return leaders_.size(); }

 private:
  struct Committed {
    SimRecord record;
    LeaderEpoch in;  // The epoch of the first node that reported the record as committed.
  };
  struct Seen {
    uint64_t value;
    LeaderEpoch before;
  };

  void Fail(std::string what);

  std::optional<std::string> violation_;
  std::map<std::pair<ReplicaKey, LeaderEpoch>, ReplicaKey> votes_;
  std::map<LeaderEpoch, NodeId> leaders_;
  std::map<NodeId, LeaderEpoch> epochs_;
  std::map<std::pair<LeaderEpoch, Offset>, Seen> seen_;
  std::vector<Committed> committed_;
};

}  // namespace dohle::raft
