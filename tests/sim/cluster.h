// A cluster of simulated brokers that a test can start, stop, crash and give empty disks. A single node forms
// a standalone quorum. In a larger cluster, the first nodes are also controllers.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "lib/env/sim/sim_world.h"
#include "lib/object_store/sim/sim_bucket.h"

namespace dohle::sim {

struct ClusterOptions {
  int nodes = 1;
  // The number of nodes that are also controllers. 0 means all of them.
  int controllers = 0;
  // Uses kraft.version 1, so that voters can be added and removed.
  bool dynamic_quorum = false;
  // Sets dohle.cluster.id, so that the brokers format every empty disk themselves.
  bool auto_format = false;
  // Whether the brokers of an automatically formatted dynamic quorum get dohle.initial.controllers.
  bool initial_controllers = true;
  // The time before a broker that has failed or could not start is started again.
  absl::Duration restart_delay;
  bool flush_every_message = false;  // Sets log.flush.interval.messages=1.
  bool small_fetches = false;        // Shrinks replica fetches, so that followers need many to catch up.
  bool long_idle_intervals = false;  // Lengthens the replica fetch wait and the metadata idle interval.
  int64_t roll_ms = 5000;
  int64_t snapshot_bytes = 4000;  // The amount of metadata records between two snapshots.
  bool object_storage = false;    // Gives the nodes a shared bucket.
  // If it is set, the nodes use this bucket instead of a new one.
  std::shared_ptr<object_store::SimBucket> bucket;
  // The bucket that dohle.restore.url names, unless that is the cluster's own one.
  std::shared_ptr<object_store::SimBucket> restore_bucket;
  // Clusters in one world need different names, from which their hosts are named, and different ids.
  std::string name = "broker";
  std::string cluster_id = "c2ltdWxhdGVkY2x1c3RlcgA";
  // The nodes that set broker.session.timeout.ms, and so act like Apache Kafka.
  std::set<size_t> without_pings;
  server::ConfigMap properties;  // Further broker properties, which override those of the simulation.
};

// Turns off the pings of all nodes for one of eight seeds, which can then afford the long quiet periods.
ClusterOptions WithPingsForMostSeeds(ClusterOptions options, uint64_t seed);

class Cluster {
 public:
  Cluster(env::SimWorld& world, ClusterOptions options);
  ~Cluster();

  const ClusterOptions& options() const { return options_; }
  size_t size() const { return nodes_.size(); }
  size_t controllers() const;
  // Returns null if the cluster has no object storage.
  object_store::SimBucket* bucket() { return bucket_.get(); }
  bool is_controller(size_t i) const { return i < controllers(); }
  env::SimNode& node(size_t i) { return *nodes_[i].node; }
  std::string host(size_t i) const { return nodes_[i].node->name(); }
  std::vector<env::Endpoint> endpoints() const;  // Returns the listeners for clients.
  // Returns the controller listeners. A single node has none.
  std::vector<env::Endpoint> controller_endpoints() const;
  bool running(size_t i) const { return nodes_[i].broker != nullptr; }
  size_t running_count() const;
  bool serving(size_t i) const { return nodes_[i].started && nodes_[i].started->ok(); }
  bool stopping(size_t i) const { return nodes_[i].stop.has_value(); }
  // Returns whether node `i` may restart with an empty disk. The cluster must have more than two nodes. A
  // voter of a static quorum is excluded, because the quorum knows only its id and could not detect the loss.
  bool replaceable(size_t i) const { return size() > 2 && (options_.dynamic_quorum || !is_controller(i)); }

  // The following functions must be called by the test itself, not from a task of a simulated node.
  void Start(size_t i);
  void Crash(size_t i, env::SimNode::CrashKind crash_kind);
  // Asks the broker to shut down cleanly. Supervise() starts it again `down` after the shutdown has completed.
  void RestartCleanly(size_t i, absl::Duration down);
  // Makes the next start of node `i` use an empty disk, which is formatted with the same node id.
  void ScheduleDiskReplacement(size_t i);
  bool AnyDiskCondemned() const;
  // Makes the next starts of node `i` act as a release that supports Dohle's formats up to `level`.
  void SetMaxFormatLevel(size_t i, int16_t level) { nodes_[i].max_format_level = level; }
  // Returns the result of the start of a running node, or nothing while that start is in progress.
  std::optional<Status> start_result(size_t i) const { return *nodes_[i].outcome; }
  // Returns how many times the disk of node `i` has been replaced.
  int disks_lost(size_t i) const { return nodes_[i].disks_lost; }
  // Acts as the init system. It completes clean restarts, and restarts brokers that have failed or could not
  // start. The test must call it periodically.
  void Supervise();
  // Advances the simulation and supervises the nodes until `done` returns true. Returns false if that does
  // not happen within `limit`.
  bool RunUntil(const std::function<bool()>& done, absl::Duration limit);
  // Runs `attempt` on `executor` until it succeeds or `limit` has passed, and returns its last result.
  Status Retry(env::Executor& executor, const std::function<env::Task<Status>()>& attempt,
               absl::Duration limit);
  // Sets a function that runs after every call of Supervise().
  void SetWatch(std::function<void()> watch) { watch_ = std::move(watch); }
  // Returns the longest time that a clean shutdown has taken.
  absl::Duration longest_stop() const { return longest_stop_; }

 private:
  struct Stop {
    std::shared_ptr<bool> over;
    env::MonotonicTime asked_at;
    absl::Duration down;
  };
  struct Member {
    env::SimNode* node = nullptr;
    bool formatted = false;
    int disks_lost = 0;
    int16_t max_format_level = kafka::kMaxFormatLevel;
    bool condemned = false;  // True if the disk is replaced at the next start.
    std::unique_ptr<Broker> broker;
    std::shared_ptr<std::optional<Status>> outcome;
    std::shared_ptr<bool> failed;  // Set when the broker reports a fatal error.
    std::optional<server::LoadedConfig> config;
    std::optional<Status> started;
    std::optional<Stop> stop;
    std::optional<env::MonotonicTime> start_at;
  };
  server::LoadedConfig Config(size_t i);
  server::LoadedConfig ReadConfig(size_t i) const;
  void Format(size_t i);
  void LoseDisk(size_t i);
  void AddQuorum(size_t i, server::ConfigMap* properties) const;
  void SuperviseOne(size_t i);

  env::SimWorld& world_;
  const ClusterOptions options_;
  std::shared_ptr<object_store::SimBucket> bucket_;
  std::vector<Member> nodes_;
  std::function<void()> watch_;
  absl::Duration longest_stop_;
};

}  // namespace dohle::sim
