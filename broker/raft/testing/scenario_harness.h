// ScenarioHarness runs the commands of the text scenarios in ../testdata on a quorum of Raft objects, and
// describes what each node does. ../testdata/README.md explains the commands and their output.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/raft/raft.h"
#include "broker/raft/testing/sim_log.h"

namespace dohle::raft {

class ScenarioHarness {
 public:
  // Runs one command and returns its output. An unknown command aborts the test.
  std::string Run(const std::string& command);

 private:
  struct Node {
    Node(int node_id, VoterSet voters) : id(node_id), log(std::move(voters)) {}

    int id;
    SimLog log;
    std::optional<Raft> raft;
    Role reported_role = Role::kUnattached;
    std::vector<SimRecord> fetched;
    std::deque<Effect> effects;
  };
  struct Request {
    int from;
    int to;
    Effect send;
  };

  void Execute(const std::string& verb, const std::vector<int>& args);
  void Start(int voters, int observers);
  void Elect(int leader, const std::vector<int>& voters);
  // Delivers the queued requests from `from` to `to`. The value 0 matches every node.
  void Deliver(int from, int to);
  void DeliverOne(const Request& request);
  void Fetch(Node& node, Node& server);
  void PrintStatus(const Node& node);

  void Step(Node& node, const Input& input) { Perform(node, node.raft->Step(input, now_ms_)); }
  void Perform(Node& node, const Effects& effects);
  void PerformOne(Node& node, const Effect& effect);
  // Reports a change of the log and of the voters that it contains, and flushes the log.
  void OnLogChanged(Node& node, const Input& change);
  void Print(const Node& node, const std::string& text);

  std::map<int, Node> nodes_;
  std::deque<Request> requests_;
  int64_t now_ms_ = 1000;
  std::string output_;
};

}  // namespace dohle::raft
