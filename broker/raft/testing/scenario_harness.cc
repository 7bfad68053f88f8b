#include "broker/raft/testing/scenario_harness.h"

#include <fmt/format.h>

#include <sstream>

#include "broker/raft/testing/sim_node.h"
#include "lib/base/check.h"

namespace dohle::raft {
namespace {

std::string Position(const OffsetAndEpoch& end) {
  return fmt::format("{}@{}", end.offset.value(), end.epoch.value());
}

std::string NodeName(NodeId id) { return id == kNoNode ? "none" : ToString(id); }

std::string VoterIds(const VoterSet& voters) {
  std::vector<int> ids;
  for (const Voter& voter : voters.voters) ids.push_back(voter.id().value());
  return fmt::format("{}", fmt::join(ids, ","));
}

std::string ErrorName(RaftError error) {
  static const std::map<RaftError, std::string> kNames = {
      {RaftError::kNone, "OK"},
      {RaftError::kFencedLeaderEpoch, "FENCED_LEADER_EPOCH"},
      {RaftError::kNotLeaderOrFollower, "NOT_LEADER_OR_FOLLOWER"},
      {RaftError::kDuplicateVoter, "DUPLICATE_VOTER"},
      {RaftError::kRequestTimedOut, "REQUEST_TIMED_OUT"}};
  return kNames.contains(error) ? kNames.at(error) : fmt::format("error {}", static_cast<int>(error));
}

}  // namespace

std::string ScenarioHarness::Run(const std::string& command) {
  std::istringstream words(command);
  std::string verb;
  words >> verb;
  const bool quiet = verb == "quiet";
  if (quiet) words >> verb;
  std::vector<int> args;
  for (int number = 0; words >> number;) args.push_back(number);
  DOHLE_CHECK(words.eof());
  output_.clear();
  Execute(verb, args);
  return quiet || verb == "elect" ? "" : output_;
}

void ScenarioHarness::Execute(const std::string& verb, const std::vector<int>& args) {
  const int first = args.empty() ? 0 : args[0];
  const int second = args.size() < 2 ? 0 : args[1];
  if (verb == "start") return Start(first, second);
  if (verb == "deliver") return Deliver(first, second);
  if (verb == "drop") return requests_.clear();
  if (verb == "status") {
    for (const auto& [id, node] : nodes_) PrintStatus(node);
    return;
  }
  Node& node = nodes_.at(first);
  if (verb == "elect") {
    Elect(first, {args.begin() + 1, args.end()});
  } else if (verb == "timeout" || verb == "wait") {
    now_ms_ = verb == "wait" ? now_ms_ + second : std::max(now_ms_, node.raft->deadline_ms());
    Step(node, TimerExpired{});
  } else if (verb == "fetch") {
    Fetch(node, nodes_.at(second != 0 ? second : node.raft->leader_id().value()));
  } else if (verb == "write") {
    DOHLE_CHECK(node.raft->is_leader());
    for (int i = 0; i < second; ++i) node.log.Append({node.raft->epoch(), 0, std::nullopt});
    Step(node, Appended{});
  } else if (verb == "flush") {
    Step(node, Flushed{node.log.End().offset});
  } else if (verb == "snapshot") {
    node.log.TakeSnapshot(node.raft->high_watermark());
  } else if (verb == "resign") {
    Step(node, Resign{});
  } else {
    DOHLE_CHECK(verb == "add-voter" || verb == "remove-voter");
    const Voter voter = SimVoter(NodeId(second));
    const auto result = node.raft->ChangeVoters(
        verb == "add-voter" ? VoterChange(AddVoterRequest{voter}) : RemoveVoterRequest{voter.key}, now_ms_);
    if (result.response != RaftError::kNone) Print(node, "refuses the change: " + ErrorName(result.response));
    Perform(node, result.effects);
  }
}

void ScenarioHarness::Start(int voters, int observers) {
  RaftConfig config;
  for (int id = 1; id <= voters; ++id) config.voters.voters.push_back(SimVoter(NodeId(id)));
  for (int id = 1; id <= voters + observers; ++id) {
    Node& node = nodes_.try_emplace(id, id, config.voters).first->second;
    config.local = SimVoter(NodeId(id)).key;
    config.local_endpoints = SimVoter(NodeId(id)).endpoints;
    config.log = &node.log;
    config.random_seed = static_cast<uint64_t>(id);
    node.raft.emplace(config);
    Step(node, Started{});
  }
}

void ScenarioHarness::Elect(int leader, const std::vector<int>& voters) {
  // A voter rejects pre-votes until its own fetch timeout has expired.
  for (const int id : voters) Execute("timeout", {id});
  requests_.clear();
  Execute("timeout", {leader});
  // The three rounds are the pre-vote, the vote and BeginQuorumEpoch.
  for (int round = 0; round < 3; ++round) {
    for (const int id : voters) Deliver(leader, id);
  }
  requests_.clear();
  // The fetches copy the first record, acknowledge it, and return the high watermark.
  for (int round = 0; round < 3; ++round) {
    for (const int id : voters) Fetch(nodes_.at(id), nodes_.at(leader));
  }
  DOHLE_CHECK(nodes_.at(leader).raft->is_leader());
}

void ScenarioHarness::Deliver(int from, int to) {
  for (const Request& request : std::exchange(requests_, {})) {
    if ((from == 0 || request.from == from) && (to == 0 || request.to == to)) {
      DeliverOne(request);
    } else {
      requests_.push_back(request);
    }
  }
}

void ScenarioHarness::DeliverOne(const Request& request) {
  Node& sender = nodes_.at(request.from);
  Node& receiver = nodes_.at(request.to);
  if (const auto* vote = std::get_if<SendVote>(&request.send)) {
    const auto [response, effects] = receiver.raft->Vote(vote->request, now_ms_);
    Perform(receiver, effects);
    Print(receiver, fmt::format("{} the {} of {}{}", response.granted ? "grants" : "rejects",
                                vote->request.pre_vote ? "pre-vote" : "vote", sender.id,
                                response.error == RaftError::kNone ? "" : ": " + ErrorName(response.error)));
    Step(sender, VoteResponseReceived{vote->to, vote->request, response});
  } else if (const auto* begin = std::get_if<SendBeginQuorumEpoch>(&request.send)) {
    const auto [response, effects] = receiver.raft->BeginQuorumEpoch(begin->request, now_ms_);
    Perform(receiver, effects);
    Print(receiver, fmt::format("answers BeginQuorumEpoch of {}: {}", sender.id, ErrorName(response.error)));
    Step(sender, BeginQuorumEpochResponseReceived{begin->to, response});
  } else {
    const auto& end = std::get<SendEndQuorumEpoch>(request.send);
    const auto [response, effects] = receiver.raft->EndQuorumEpoch(end.request, now_ms_);
    Perform(receiver, effects);
    Print(receiver, fmt::format("answers EndQuorumEpoch of {}: {}", sender.id, ErrorName(response.error)));
    Step(sender, EndQuorumEpochResponseReceived{end.to, response});
  }
}

void ScenarioHarness::Fetch(Node& node, Node& server) {
  const OffsetAndEpoch end = node.log.End();
  Print(node, fmt::format("fetches from {} at {}", server.id, Position(end)));
  const auto [response, effects] =
      server.raft->Fetch({SimVoter(NodeId(node.id)).key, node.raft->epoch(), end.offset, end.epoch}, now_ms_);
  Perform(server, effects);
  node.fetched.clear();
  if (response.error != RaftError::kNone) {
    Print(server, fmt::format("returns {}, leader {} in epoch {}", ErrorName(response.error),
                              NodeName(response.leader.id), response.leader.epoch.value()));
  } else if (response.diverging.has_value()) {
    Print(server, "returns diverging " + Position(*response.diverging));
  } else if (response.snapshot.has_value()) {
    Print(server, "returns snapshot " + Position(*response.snapshot));
  } else {
    for (Offset at = end.offset; at < server.log.End().offset; ++at)
      node.fetched.push_back(server.log.At(at));
    Print(server, fmt::format("returns records={} high_watermark={}", node.fetched.size(),
                              response.high_watermark.value()));
  }
  Step(node, FetchResponseReceived{NodeId(server.id), response});
}

void ScenarioHarness::Perform(Node& node, const Effects& effects) {
  const Role role = node.raft->role();
  if (std::exchange(node.reported_role, role) != role) Print(node, fmt::format("becomes {}", RoleName(role)));
  // Performing an effect can cause further ones, which must wait for those that are already queued.
  const bool performing = !node.effects.empty();
  node.effects.insert(node.effects.end(), effects.begin(), effects.end());
  if (performing) return;
  for (; !node.effects.empty(); node.effects.pop_front()) PerformOne(node, node.effects.front());
}

void ScenarioHarness::PerformOne(Node& node, const Effect& effect) {
  if (const auto* persist = std::get_if<PersistElection>(&effect)) {
    const ElectionState& state = persist->state;
    Print(node, fmt::format("persists epoch={} leader={} voted={}", state.epoch.value(),
                            NodeName(state.leader_id), NodeName(state.voted.value_or(ReplicaKey()).id)));
  } else if (const auto* change = std::get_if<AppendLeaderChange>(&effect)) {
    Print(node, fmt::format("appends LeaderChange at offset {}", node.log.End().offset.value()));
    node.log.Append({change->epoch, 0, std::nullopt});
    OnLogChanged(node, Appended{});
  } else if (const auto* voters = std::get_if<AppendVoters>(&effect)) {
    Print(node, fmt::format("appends voters {} at offset {}", VoterIds(voters->voters),
                            node.log.End().offset.value()));
    node.log.Append({node.raft->epoch(), 0, voters->voters});
    OnLogChanged(node, Appended{});
  } else if (const auto* advance = std::get_if<AdvanceHighWatermark>(&effect)) {
    Print(node, fmt::format("commits up to {}", advance->offset.value()));
  } else if (const auto* vote = std::get_if<SendVote>(&effect)) {
    Print(node, fmt::format("asks {} for a {} in epoch {} with log {}", vote->to.id.value(),
                            vote->request.pre_vote ? "pre-vote" : "vote", vote->request.epoch.value(),
                            Position(vote->request.log_end)));
    requests_.push_back({node.id, vote->to.id.value(), effect});
  } else if (const auto* begin = std::get_if<SendBeginQuorumEpoch>(&effect)) {
    Print(node, fmt::format("sends BeginQuorumEpoch to {}", begin->to.id.value()));
    requests_.push_back({node.id, begin->to.id.value(), effect});
  } else if (const auto* end = std::get_if<SendEndQuorumEpoch>(&effect)) {
    std::string text = fmt::format("sends EndQuorumEpoch to {} with successors", end->to.id.value());
    for (const ReplicaKey& key : end->request.preferred_successors) text += " " + ToString(key.id);
    Print(node, text);
    requests_.push_back({node.id, end->to.id.value(), effect});
  } else if (std::holds_alternative<AcceptRecords>(effect) && !node.fetched.empty()) {
    for (const SimRecord& record : node.fetched) node.log.Append(record);
    Print(node, "appends up to " + Position(node.log.End()));
    OnLogChanged(node, Appended{});
  } else if (const auto* truncate = std::get_if<TruncateTo>(&effect)) {
    Print(node, fmt::format("truncates to offset {}", truncate->offset.value()));
    node.log.TruncateTo(truncate->offset);
    OnLogChanged(node, Truncated{});
  } else if (const auto* snapshot = std::get_if<FetchSnapshot>(&effect)) {
    Print(node, "installs snapshot " + Position(snapshot->id));
    node.log.Install(nodes_.at(node.raft->leader_id().value()).log.snapshot());
    OnLogChanged(node, Truncated{});
  } else if (const auto* done = std::get_if<VoterChangeDone>(&effect)) {
    Print(node, "ends the voter change: " + ErrorName(done->error));
  }
}

void ScenarioHarness::OnLogChanged(Node& node, const Input& change) {
  const auto [voters, offset] = node.log.VotersBefore(node.log.End().offset);
  if (voters != node.raft->voters()) Step(node, VotersChanged{voters, offset});
  Step(node, change);
  Step(node, Flushed{node.log.End().offset});
}

void ScenarioHarness::PrintStatus(const Node& node) {
  const Raft& raft = *node.raft;
  std::vector<std::string> log;
  if (node.log.StartOffset() > Offset(0)) log.push_back("snapshot(" + Position(node.log.snapshot().id) + ")");
  for (Offset at = node.log.StartOffset(); at < node.log.End().offset; ++at) {
    log.push_back(ToString(node.log.At(at).epoch));
  }
  Print(node, fmt::format("{} epoch={} leader={} voters={} high_watermark={} log=[{}]", RoleName(raft.role()),
                          raft.epoch().value(), NodeName(raft.leader_id()), VoterIds(raft.voters()),
                          raft.high_watermark().value(), fmt::join(log, " ")));
}

void ScenarioHarness::Print(const Node& node, const std::string& text) {
  output_ += fmt::format("{}: {}\n", node.id, text);
}

}  // namespace dohle::raft
