// SimNode is one node of a simulated quorum: a Raft object with an in-memory driver that follows the rules in
// raft.h. It reports everything that it does to SimChecks. The class is not thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/raft/raft.h"
#include "broker/raft/testing/sim_checks.h"
#include "broker/raft/testing/sim_log.h"
#include "broker/raft/testing/sim_network.h"

namespace dohle::raft {

struct SimOptions {
  uint64_t seed = 1;
  int nodes = 3;
  int voters = 3;              // Nodes 1 to `voters` start as voters, and the others as observers.
  bool static_voters = false;  // Whether the quorum starts with kraft.version 0.
  bool auto_join = false;      // Whether observers add themselves to the voter set.
  bool flush_before_ack = true;
  bool reports_peer_death = true;  // Whether the other nodes get PeerDied when a process dies.
  int64_t fetch_wait_ms = 50;
  bool traced = false;
};

// Counts what all nodes of a run have done.
struct SimCounts {
  uint64_t records = 0;
  uint64_t voter_changes = 0;
  uint64_t version_raises = 0;
  uint64_t snapshots_fetched = 0;
  uint64_t truncations = 0;
  std::string trace;  // Empty unless SimOptions::traced is set.
};

// Returns the voter entry of node `id` after its disk has been replaced `disk` times.
Voter SimVoter(NodeId id, uint64_t disk = 0);
std::string_view RoleName(Role role);

class SimNode {
 public:
  using Peers = std::map<NodeId, SimNode*>;

  // Creates a stopped node whose log is formatted with `voters`. `peers` lists all nodes, including this one.
  // The references must outlive this object.
  SimNode(NodeId id, VoterSet voters, const SimOptions& options, SimNetwork& network, const Peers& peers,
          SimChecks& checks, SimCounts& counts)
      : id_(id),
        options_(options),
        network_(network),
        peers_(peers),
        checks_(checks),
        counts_(counts),
        log_(std::move(voters)) {}

  // Starts the node unless it is running.
  void Start();
  // Crashes the node immediately. It loses a random part of its unflushed records.
  void Kill();
  // Shuts the node down gracefully: it resigns, and is killed after a random delay.
  void Stop();
  // Kills the node and gives it a disk with a new directory id, which is formatted with `voters`.
  void ReplaceDisk(VoterSet voters);
  // Tells this node that `peer` is dead, whether or not that is true.
  void ReportPeerDeath(NodeId peer);
  // Appends a client record if this node considers itself the leader.
  void Write();
  RaftError ChangeVoters(const VoterChange& change);
  void TakeSnapshot();

  bool is_up() const { return raft_.has_value(); }
  Voter self() const { return SimVoter(id_, disk_); }
  const Raft& raft() const { return *raft_; }
  const SimLog& log() const { return log_; }

 private:
  struct FetchReply {
    FetchResponse response;
    std::vector<SimRecord> records;
  };
  struct SnapshotReply {
    FetchResponse response;
    std::optional<SimSnapshot> snapshot;
  };

  int64_t now_ms() const { return network_.now_ms(); }
  void Trace(const std::string& line);
  // Schedules `run` after a delay. It is skipped if the node has been killed or restarted by then.
  void After(int64_t delay_ms, std::function<void()> run);
  // Runs the checks, reschedules the timer and starts the next fetch. It is called after every event.
  void Settle();

  void Step(const Input& input) { Perform(raft_->Step(input, now_ms())); }
  template <typename Response>
  Response Respond(ResponseWithEffects<Response> result) {
    Perform(std::move(result.effects));
    return result.response;
  }
  void Perform(Effects effects);
  void PerformOne(const Effect& effect);
  void Append(SimRecord record);
  void AppendAsLeader(std::optional<VoterSet> voters);
  void NotifyVotersChanged();
  void StartFlush();

  // Sends a request to the node `to`, where `serve` handles it. Calls `received` with the response, or
  // `failed` if no response arrives in time.
  template <typename Response>
  void Call(NodeId to, int64_t extra_ms, std::function<Response(SimNode&)> serve,
            std::function<void(const Response&)> received, std::function<void()> failed);
  void Send(const SendVote& send);
  void Send(const SendBeginQuorumEpoch& send);
  void Send(const SendEndQuorumEpoch& send);
  void RequestOwnVoterChange();
  void Fetch();
  void FetchFrom(NodeId from);
  FetchReply ServeFetch(const FetchRequest& request);
  void FetchSnapshotFromLeader(const OffsetAndEpoch& snapshot);
  // Allows the next fetch after a delay, unless another fetch has started by then.
  void EndFetchAfter(int64_t delay_ms);

  const NodeId id_;
  const SimOptions& options_;
  SimNetwork& network_;
  const Peers& peers_;
  SimChecks& checks_;
  SimCounts& counts_;

  // The state that survives a crash.
  uint64_t disk_ = 0;
  SimLog log_;
  ElectionState election_;

  // The volatile state.
  std::optional<Raft> raft_;
  uint64_t incarnation_ = 0;
  Offset applied_ = kNoOffset;
  bool flushing_ = false;
  Offset flush_target_{0};
  int64_t sync_ms_ = 0;  // The disk sync time that delays the messages sent in this step.
  uint64_t fetch_ = 0;   // The number of the latest fetch. Responses to older fetches are dropped.
  bool fetching_ = false;
  FetchTarget fetching_from_;
  std::vector<SimRecord> fetched_records_;
  int64_t timer_ms_ = INT64_MAX;
  std::deque<Effect> effects_;
  bool performing_ = false;
  std::string traced_state_;
};

}  // namespace dohle::raft
