// ScenarioHarness runs the commands of the text scenarios in ../testdata on a quorum of Raft objects, and
// describes what each node does. Nothing happens by itself: no timer fires, no message arrives and no follower
// fetches until a command says so. Control records and fetched records are flushed immediately.
//
//   start VOTERS [OBSERVERS]  Starts the voters 1 to VOTERS, and observers with the following ids.
//   timeout N                 Advances the clock to the next deadline of node N, and fires only that timer.
//   wait N MS                 Advances the clock by MS milliseconds, and fires the timer of node N.
//   deliver [FROM TO]         Delivers the queued election requests, or only those from FROM to TO. Each
//                             response is delivered at once. Requests that this causes stay in the queue.
//   drop                      Loses all queued requests.
//   fetch N [FROM]            Lets node N fetch once from its leader, or from the bootstrap server FROM.
//   write N COUNT             Appends COUNT records on the leader N, without flushing them.
//   flush N                   Flushes the log of node N.
//   snapshot N                Replaces the committed records of node N with a snapshot.
//   resign N                  Begins the shutdown of node N.
//   add-voter N ID            Asks the leader N to add node ID.
//   remove-voter N ID         Asks the leader N to remove node ID.
//   status                    Prints the state of each node. A log is shown as the epochs of its records.
//   quiet COMMAND             Runs COMMAND without output.
//   elect N VOTER...          Makes N the leader with the help of the VOTERs, which then follow it and learn that
//                             its first record is committed. All other requests are lost. There is no output.
//
// In the output, "5@2" means offset 5 after a record of epoch 2.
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
