#include "broker/raft/testing/sim_cluster.h"

#include <algorithm>

namespace dohle::raft {

SimCluster::SimCluster(SimOptions options) : options_(options), network_(options.seed) {
  VoterSet voters;
  for (int i = 1; i <= options_.voters; ++i) {
    Voter& voter = voters.voters.emplace_back(SimVoter(NodeId(i)));
    if (options_.static_voters) voter.key.directory_id = {};
  }
  if (options_.static_voters) configured_ = voters;
  for (int i = 1; i <= options_.nodes; ++i) {
    peers_[NodeId(i)] = &nodes_.emplace_back(NodeId(i), voters, options_, network_, peers_, checks_, counts_);
  }
}

void SimCluster::StartAll() {
  for (SimNode& node : nodes_) node.Start();
}

RaftError SimCluster::RemoveVoter(NodeId leader, NodeId removed) {
  const Voter* voter = raft(leader).voters().Find(removed);
  return At(leader).ChangeVoters(RemoveVoterRequest{voter == nullptr ? At(removed).self().key : voter->key});
}

void SimCluster::RunFor(int64_t ms) {
  const int64_t end_ms = now_ms() + ms;
  (void)RunUntil([] { return false; }, ms);
  network_.set_now_ms(end_ms);
}

bool SimCluster::RunUntil(const std::function<bool()>& condition, int64_t within_ms) {
  const int64_t end_ms = now_ms() + within_ms;
  while (!condition()) {
    if (violation().has_value() || !network_.RunNext(end_ms)) return false;
  }
  return true;
}

std::vector<NodeId> SimCluster::ids() const {
  std::vector<NodeId> all;
  for (const auto& [id, node] : peers_) all.push_back(id);
  return all;
}

std::optional<NodeId> SimCluster::leader() const {
  std::optional<NodeId> found;
  for (const auto& [id, node] : peers_) {
    if (!node->is_up() || !node->raft().is_leader()) continue;
    if (!found.has_value() || node->raft().epoch() > raft(*found).epoch()) found = id;
  }
  return found;
}

bool SimCluster::AllVotersAgree() const {
  const std::optional<NodeId> id = leader();
  if (!id.has_value()) return false;
  const Offset end = log(*id).End().offset;
  const VoterSet& voters = raft(*id).voters();
  return std::ranges::all_of(voters.voters, [&](const Voter& voter) {
    const SimNode& node = At(voter.id());
    return node.is_up() && node.self().key == voter.key && node.raft().voters() == voters &&
           node.raft().epoch() == raft(*id).epoch() && node.raft().high_watermark() == end &&
           node.log().End().offset == end && node.log().flushed() == end;
  });
}

}  // namespace dohle::raft
