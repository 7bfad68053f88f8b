// TestQuorum runs a metadata quorum in the simulator. Each node has a MetadataLog and a server that passes
// the quorum's requests to it. The leader keeps creating topics, and the fixture continuously checks that no
// epoch has two leaders, that all nodes have the same history, and that no acknowledged topic is lost.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/metadata/format.h"
#include "broker/metadata/metadata_log.h"
#include "broker/metadata/quorum_api.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::metadata::testing {

inline constexpr uint16_t kControllerPort = 9093;
inline constexpr std::string_view kClusterId = "4L6g3nShT-eMCtK--X86sw";

// Serves ApiVersions and the quorum's requests. Like a broker, it responds in order on each connection.
class QuorumPort {
 public:
  QuorumPort(env::Env& env, uint16_t port, QuorumMember& api);

 private:
  static env::Task<void> Serve(QuorumMember* api, std::unique_ptr<env::Connection> stream);
  std::unique_ptr<env::Listener> listener_;
};

struct TestQuorumOptions {
  int voters = 3;
  int observers = 0;
  bool static_voters = false;    // If true, the quorum uses kraft.version 0.
  bool all_controllers = false;  // If true, the observers are controllers and can become voters.
  bool auto_join = false;        // If true, those controllers add themselves to the voters.
  int writers = 1;               // The number of concurrent writers on each node.
  size_t name_bytes = 0;         // The minimum length of a topic name.
  kafka::BrokerSettings config;
};

class TestQuorum {
 public:
  using CrashKind = env::SimNode::CrashKind;

  TestQuorum(env::SimWorld& world, TestQuorumOptions options);
  ~TestQuorum();

  size_t size() const { return members_.size(); }
  env::SimNode& node(size_t i) { return *members_[i]->node; }
  bool running(size_t i) const { return members_[i]->log != nullptr; }
  MetadataLog& log(size_t i) { return *members_[i]->log; }
  const DirectoryId& directory_id(size_t i) const { return members_[i]->directory_id; }
  std::string name(size_t i) const { return members_[i]->node->name(); }

  void Start(size_t i);
  void StartAll();
  void Crash(size_t i, CrashKind death);
  // Cuts node `i` off from all other nodes until the network is healed.
  void Isolate(size_t i);
  // Declares that the test partitions the network, which disables the checks that a stale leader would fail.
  void MarkNetworkCut() { cut_ = true; }
  // Forgets all observations and lets nodes fail, because the test has made a majority lose committed records.
  void AllowAnotherHistory();
  // Stops node `i` cleanly. Returns nullopt if that takes longer than `limit`.
  std::optional<Status> Stop(size_t i, absl::Duration limit = absl::Seconds(10));
  StatusOr<raft::OffsetAndEpoch> TakeSnapshot(size_t i);
  // These methods ask node `of` directly, without the network, to add or remove node `i`. They return the
  // error code of the response.
  int16_t AddVoter(size_t of, size_t i);
  int16_t RemoveVoter(size_t of, size_t i);
  // Raises kraft.version to 1 on the current leader.
  Status RaiseKraftVersion(bool validate_only = false);
  // Crashes node `i` and gives it a newly formatted directory without initial voters. The caller must start
  // the node again.
  void ReplaceDisk(size_t i);
  // Sets the controller port that node `i` uses from its next start.
  void set_port(size_t i, uint16_t port) { members_[i]->controller_port = port; }
  // Appends the records that a leader leaves behind if it crashes in the middle of a metadata transaction.
  Status LeaveTransactionOpen(size_t i, const std::string& topic);
  bool HasTopic(size_t i, const std::string& topic) const;

  // Sets the pause between two topics that a writer creates.
  void set_pause(absl::Duration pause) { pause_ = pause; }
  void set_writing(bool writing) { writing_ = writing; }
  // Returns the node that considers itself the leader. If there are several, returns the one with the newest
  // epoch.
  std::optional<size_t> Leader() const;
  bool RunUntilLeaderElected(absl::Duration limit = absl::Seconds(30));
  // Pauses the writers and runs until every running node has published all acknowledged topics.
  bool RunUntilCaughtUp(absl::Duration limit = absl::Seconds(30));
  bool RunUntilAcknowledged(size_t more, absl::Duration limit = absl::Seconds(30));
  size_t acknowledged() const { return acknowledged_.size(); }
  bool HasAll(size_t i) const;

 private:
  class Watch;
  struct Member {
    env::SimNode* node = nullptr;
    NodeId id = kNoNode;
    bool voter = false;
    uint16_t controller_port = kControllerPort;
    std::string directory = "/data";
    DirectoryId directory_id;
    std::unique_ptr<Watch> watch;
    std::unique_ptr<MetadataLog> log;
    std::unique_ptr<QuorumPort> port;
  };

  static void Format(Member& member, raft::VoterSet initial_controllers);
  MetadataLogOptions OptionsOf(Member& member);
  static env::Task<void> RunNode(TestQuorum* quorum, MetadataLog* log);
  static env::Task<void> WriteTopics(TestQuorum* quorum, MetadataLog* log);
  // Runs `task` on node `i` and returns its result, or nullopt if it does not finish within `limit`.
  template <typename T>
  std::optional<T> Await(size_t i, env::Task<T> task, absl::Duration limit = absl::Seconds(60));

  env::SimWorld& world_;
  const TestQuorumOptions options_;
  raft::VoterSet voters_;
  std::vector<std::unique_ptr<Member>> members_;
  bool writing_ = true;
  bool another_history_ = false;
  bool cut_ = false;  // True if the network has ever been partitioned.
  absl::Duration pause_ = absl::Milliseconds(5);
  int next_topic_ = 0;
  std::set<std::string> acknowledged_;
  // These maps collect the observations of all nodes, across restarts.
  std::map<LeaderEpoch, NodeId> leaders_;
  std::map<Offset, size_t> history_;  // The number of topics at each end offset of the log.
  std::map<std::string, Offset> created_;
};

}  // namespace dohle::metadata::testing
