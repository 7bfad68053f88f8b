// SimCluster simulates a quorum for tests. It has a virtual clock, and a network that delays, loses,
// duplicates and reorders messages. Each node is a Raft object with an in-memory driver. All randomness comes
// from one seed, so every run is reproducible. The class is not thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <queue>
#include <set>
#include <string>
#include <vector>

#include "broker/raft/chance.h"
#include "broker/raft/raft.h"
#include "broker/raft/testing/sim_checks.h"
#include "broker/raft/testing/sim_log.h"

namespace dohle::raft {

struct SimOptions {
  uint64_t seed = 1;
  int nodes = 3;
  int voters = 3;              // Nodes 1 to `voters` start as voters, and the others as observers.
  bool static_voters = false;  // Whether the quorum starts with kraft.version 0.
  bool auto_join = false;      // Whether observers add themselves to the voter set.
  RaftRules rules;
  bool flush_before_ack = true;
  bool reports_peer_death = true;  // Whether the other nodes get PeerDied when a process dies.
  int64_t fetch_wait_ms = 50;
  bool traced = false;
};

// The behaviour of all network links and disks. A test may change it at any time.
struct SimNetwork {
  int64_t min_delay_ms = 1;
  int64_t max_delay_ms = 3;
  double loss = 0;
  double duplicates = 0;
  int64_t min_sync_ms = 1;  // The range of the duration of a disk sync.
  int64_t max_sync_ms = 4;
};

// Returns the voter entry of node `id` after its disk has been replaced `disk` times.
Voter SimVoter(NodeId id, uint64_t disk = 0);

class SimCluster {
 public:
  explicit SimCluster(SimOptions options);
  ~SimCluster();

  void Start(NodeId id);
  void StartAll();
  // Crashes the node immediately. It loses a random part of its unflushed records.
  void Kill(NodeId id);
  // Shuts the node down gracefully: it resigns, and is killed after a random delay.
  void Stop(NodeId id);
  // Drops all messages in one direction until Heal() is called.
  void Cut(NodeId from, NodeId to) { cut_.insert({from, to}); }
  void Heal() { cut_.clear(); }
  // Tells node `at` that node `gone` is dead, whether or not that is true.
  void ReportPeerDeath(NodeId at, NodeId gone);
  // Appends a client record on node `id` if that node considers itself the leader.
  void Write(NodeId id);
  RaftError AddVoter(NodeId leader, NodeId added);
  RaftError RemoveVoter(NodeId leader, NodeId removed);
  RaftError RaiseKraftVersion(NodeId leader);
  // Kills the node and gives it an empty disk with a new directory id.
  void ReplaceDisk(NodeId id);
  // Returns whether all voters are running, follow the latest leader, and have committed its whole log.
  bool AllVotersAgree() const;
  void TakeSnapshot(NodeId id);

  void RunFor(int64_t ms);
  bool RunUntil(const std::function<bool()>& condition, int64_t within_ms);

  bool is_up(NodeId id) const;
  const Raft& raft(NodeId id) const;
  const SimLog& log(NodeId id) const;
  // Returns the leader with the largest epoch, if there is one.
  std::optional<NodeId> leader() const;
  std::vector<NodeId> ids() const;
  const SimOptions& options() const { return options_; }
  int64_t now_ms() const { return now_ms_; }
  uint64_t events() const { return events_; }
  uint64_t changes_done() const { return changes_done_; }
  uint64_t raised() const { return raised_; }
  uint64_t snapshots_fetched() const { return snapshots_fetched_; }
  uint64_t truncations() const { return truncations_; }
  SimNetwork& network() { return network_; }
  SimChecks& checks() { return checks_; }
  const std::optional<std::string>& violation() const { return checks_.violation(); }
  const std::string& trace() const { return trace_; }
  // Returns a random number between `from` and `to`, inclusive.
  int64_t Random(int64_t from, int64_t to);
  bool Chance(double p);

 private:
  struct Node {
    Node(NodeId node_id, VoterSet voters) : id(node_id), log(std::move(voters)) {}

    Voter self() const { return SimVoter(id, disk); }

    NodeId id;
    uint64_t disk = 0;
    // The state that survives a crash.
    SimLog log;
    ElectionState election;
    // The volatile state.
    Offset applied = kNoOffset;
    std::optional<Raft> raft;
    uint64_t incarnation = 0;
    bool flushing = false;
    Offset flush_target{0};
    int64_t sync_ms = 0;  // The disk sync time that delays the messages sent in this step.
    uint64_t fetch = 0;   // The number of the latest fetch. Responses to older fetches are dropped.
    bool fetching = false;
    Raft::FetchTarget fetching_from;
    std::vector<SimRecord> brought;
    int64_t timer_ms = INT64_MAX;
    std::deque<Effect> todo;
    bool performing = false;
    std::string traced;
  };
  struct SimFetchResponse {
    FetchResponse response;
    std::vector<SimRecord> records;
  };
  struct SimSnapshotResponse {
    RaftError error;
    KnownLeader leader;
    std::optional<SimSnapshot> snapshot;
  };
  struct Event {
    int64_t at_ms;
    uint64_t order;
    std::function<void()> run;
  };
  struct Later {
    bool operator()(const Event& a, const Event& b) const {
      return a.at_ms != b.at_ms ? a.at_ms > b.at_ms : a.order > b.order;
    }
  };
  Node& At(NodeId id);
  // Schedules `run` after a delay. It is skipped if the node has been killed or restarted by then.
  void After(int64_t delay_ms, Node& node, std::function<void(Node&)> run);
  void AtMs(int64_t at_ms, std::function<void()> run);
  void Step(Node& node, const Input& input);
  void Perform(Node& node, Effects effects);
  void PerformOne(Node& node, const Effect& effect);
  void OnBecomeLeader(Node& node, const AppendLeaderChange& change);
  void Send(Node& node, const SendVote& send);
  void Send(Node& node, const SendBeginQuorumEpoch& send);
  void Send(Node& node, const SendEndQuorumEpoch& send);
  // Runs the checks, reschedules the timer and starts the next fetch. It is called after every event on a
  // node.
  void Settle(Node& node);
  void Append(Node& node, SimRecord record);
  void StartFlush(Node& node);
  void OnFlushed(Node& node, Offset target);
  void Fetch(Node& node);
  void FetchFrom(Node& node, NodeId from);
  void OnFetchResponse(Node& node, NodeId from, uint64_t fetch, const SimFetchResponse& answer);
  void FetchSnapshotFrom(Node& node, const OffsetAndEpoch& id);
  void OnSnapshotResponse(Node& node, NodeId from, uint64_t fetch, const SimSnapshotResponse& answer);
  void NotifyVotersChanged(Node& node);
  static int16_t KraftVersionOf(const VoterSet& voters);
  void RequestSelfVoterChange(Node& node);
  RaftError ChangeVoters(Node& node, ResponseWithEffects<RaftError> answered);
  void NotifyPeerDeath(NodeId id);
  int64_t Delay();
  void TraceRole(Node& node);
  void Trace(const std::string& line);

  // Sends a request to the node `to`, where `serve` handles it. Calls `answered` with the response, or
  // `failed` if no response arrives in time.
  template <typename Answer>
  void Call(Node& from, NodeId to, int64_t extra_ms, std::function<Answer(Node&)> serve,
            std::function<void(Node&, const Answer&)> answered, std::function<void(Node&)> failed);

  SimOptions options_;
  SimNetwork network_;
  SimChecks checks_;
  raft::Chance chance_;
  VoterSet configured_;  // The voter set that a node with an empty disk starts with.
  std::map<NodeId, std::unique_ptr<Node>> nodes_;
  std::set<std::pair<NodeId, NodeId>> cut_;
  std::priority_queue<Event, std::vector<Event>, Later> queue_;
  int64_t now_ms_ = 1000;
  uint64_t order_ = 0;
  uint64_t events_ = 0;
  uint64_t next_value_ = 1;
  uint64_t changes_done_ = 0;
  uint64_t raised_ = 0;
  uint64_t snapshots_fetched_ = 0;
  uint64_t truncations_ = 0;
  std::string trace_;
};

}  // namespace dohle::raft
