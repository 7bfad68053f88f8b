// SimCluster simulates a quorum for tests. It connects SimNodes through a SimNetwork that delays, loses,
// duplicates and reorders messages. All randomness comes from one seed, so every run is reproducible. SimNode
// and SimNetwork document the methods with the same names. The class is not thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/raft/testing/sim_node.h"

namespace dohle::raft {

class SimCluster {
 public:
  explicit SimCluster(SimOptions options);

  void Start(NodeId id) { At(id).Start(); }
  void StartAll();
  void Kill(NodeId id) { At(id).Kill(); }
  void Stop(NodeId id) { At(id).Stop(); }
  void ReplaceDisk(NodeId id) { At(id).ReplaceDisk(configured_); }
  void Cut(NodeId from, NodeId to) { network_.Cut(from, to); }
  void Heal() { network_.Heal(); }
  void ReportPeerDeath(NodeId at, NodeId dead) { At(at).ReportPeerDeath(dead); }
  void Write(NodeId id) { At(id).Write(); }
  void TakeSnapshot(NodeId id) { At(id).TakeSnapshot(); }
  RaftError AddVoter(NodeId leader, NodeId added) {
    return At(leader).ChangeVoters(AddVoterRequest{At(added).self()});
  }
  RaftError RemoveVoter(NodeId leader, NodeId removed);
  RaftError RaiseKraftVersion(NodeId leader) { return At(leader).ChangeVoters(RaiseKraftVersionRequest()); }

  void RunFor(int64_t ms);
  // Returns false if the time runs out or an invariant is violated before `condition` holds.
  bool RunUntil(const std::function<bool()>& condition, int64_t within_ms);

  // Returns whether all voters are running, follow the latest leader, and have committed its whole log.
  bool AllVotersAgree() const;
  // Returns the leader with the largest epoch, if there is one.
  std::optional<NodeId> leader() const;
  std::vector<NodeId> ids() const;
  bool is_up(NodeId id) const { return At(id).is_up(); }
  const Raft& raft(NodeId id) const { return At(id).raft(); }
  const SimLog& log(NodeId id) const { return At(id).log(); }
  const SimOptions& options() const { return options_; }
  const SimCounts& counts() const { return counts_; }
  const std::string& trace() const { return counts_.trace; }
  const SimChecks& checks() const { return checks_; }
  const std::optional<std::string>& violation() const { return checks_.violation(); }
  int64_t now_ms() const { return network_.now_ms(); }
  uint64_t events() const { return network_.events(); }
  SimConditions& conditions() { return network_.conditions(); }
  int64_t Random(int64_t from, int64_t to) { return network_.Random(from, to); }
  bool Chance(double p) { return network_.Chance(p); }

 private:
  SimNode& At(NodeId id) const { return *peers_.at(id); }

  const SimOptions options_;
  SimNetwork network_;
  SimChecks checks_;
  SimCounts counts_;
  VoterSet configured_;  // The voter set that a node with an empty disk starts with.
  std::deque<SimNode> nodes_;
  SimNode::Peers peers_;
};

}  // namespace dohle::raft
