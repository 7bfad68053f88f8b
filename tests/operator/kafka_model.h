// KafkaModel simulates the parts of a Kafka cluster that the operator observes and controls: brokers that
// start and stop with their Pods, the metadata quorum, and reassignments that take time. It rejects the
// requests that a real cluster rejects, and records every action that would have lost data or availability.
// It must be used on one executor in simulated time.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/executor.h"
#include "lib/env/random.h"
#include "operator/reconcile/kafka/kafka_control.h"

namespace dohle::tests {

class KafkaModel : public reconcile::KafkaControl {
 public:
  KafkaModel(env::Executor& executor, env::Random& random) : executor_(executor), random_(random) {}

  struct Roles {
    bool broker = true, controller = true;
  };
  // Starts the process of node `id`. If its disk is empty, it formats the disk with `first_voters` as the
  // initial voters.
  void Start(int32_t id, const std::set<int32_t>& first_voters, Roles roles);
  void Start(int32_t id, const std::set<int32_t>& first_voters) { Start(id, first_voters, Roles()); }
  // Shuts the node down cleanly. The node has to catch up after its next start.
  void Shutdown(int32_t id);
  // Makes the node fail unexpectedly, as in a hang, a crash or a network partition.
  void Fail(int32_t id);
  // Sets whether the cluster must stay available, which is the default. If so, Shutdown() records a violation when
  // min.insync.replicas or the quorum's majority needs the node, unless no order of restarts could avoid
  // that.
  void MustServe(bool must) { must_serve_ = must; }
  // Erases the node's disk, and records a violation if the node still has replicas.
  void Wipe(int32_t id);
  // Stops the node and replaces its disk. After its next start, the node needs a few seconds to copy its
  // replicas again. Records a violation if a partition has no other in-sync replica.
  void ReplaceDisk(int32_t id);

  // Creates a topic on the running brokers that are not cordoned.
  void CreateTopic(const std::string& name, int32_t partitions, int32_t replicas, int32_t min_in_sync = 1);
  void DeleteTopic(const std::string& name);

  // Sets the finalized `level` of `feature`, and the highest level that the brokers support.
  void SetFeature(const std::string& feature, int16_t level, int16_t max) {
    features_[feature] = {level, max};
  }
  const reconcile::Features& features() const { return features_; }

  // Sets the probabilities that an action fails before and after it takes effect.
  void SetFaults(double before, double after) {
    fails_before_ = before;
    fails_after_ = after;
  }

  // Makes the canary probe fail with this message. An empty string makes it succeed again.
  void SetCanaryError(std::string canary_error) { canary_error_ = std::move(canary_error); }

  std::set<int32_t> voters() const;
  std::set<int32_t> registered() const;
  std::set<int32_t> running() const;
  std::set<int32_t> controllers() const;  // Returns the running nodes that have the controller role.
  // Returns the nodes that have been granted a restart permit.
  const std::set<int32_t>& permitted() const { return permitted_; }
  bool moving() const { return !moves_.empty(); }
  bool throttled() const { return !throttled_topics_.empty(); }
  // Returns the replicas of all partitions of `topic`, sorted by broker ID.
  std::vector<int32_t> ReplicasOf(const std::string& topic) const;
  // Returns a description of each violation. A correct operator causes none.
  const std::vector<std::string>& violations() const { return violations_; }

  env::Task<StatusOr<reconcile::Topology>> Observe(reconcile::KafkaAddress bootstrap) override;
  env::Task<Status> Execute(reconcile::KafkaAddress bootstrap, reconcile::KafkaAction action) override;
  env::Task<reconcile::Features> DescribeFeatures(reconcile::KafkaAddress) override { co_return features_; }
  env::Task<reconcile::CanaryResult> RunCanaryProbe(reconcile::KafkaAddress bootstrap,
                                                    int32_t brokers) override;

 private:
  struct Broker {
    bool runs = false;
    bool registered = false;
    bool cordoned = false;
    bool controller = true;
    uint64_t disk = 0;
    bool needs_refill = false;
    env::MonotonicTime full_at;       // The time at which a replaced disk has all its replicas again.
    env::MonotonicTime caught_up_at;  // The time at which the broker has caught up after a restart.
    env::MonotonicTime started_at, ended_at;
    int64_t permit_until_ms = 0;  // The expiry time of the broker's restart permit.
  };
  struct Partition {
    std::string topic;
    int32_t index = 0;
    std::vector<int32_t> replicas, adding, removing;
    int32_t min_in_sync = 1;
  };
  struct Move {
    size_t partition;
    env::MonotonicTime done;
  };

  // Returns whether node `id` is running as a controller with this directory ID.
  bool Votes(int32_t id, DirectoryId directory) const;
  // Returns whether a majority of the voters is running.
  bool HasMajority() const;
  bool Holds(int32_t id) const;
  bool IsFullyCopied(int32_t id, const Partition& partition) const;
  bool InSync(int32_t id, const Partition& partition) const;
  // Describes the partition or quorum that needs node `id`, or returns an empty string if it can stop. If
  // `permits` is true, other permit holders count as down, as on the active controller
  // (broker/controller/restart_permits.h).
  std::string StopBlocker(int32_t id, bool permits) const;
  reconcile::QuorumInfo Quorum() const;
  void AdvanceState();
  DirectoryId DirectoryOf(int32_t id) const;
  Status Do(const reconcile::ReassignPartitions& action);
  Status Do(const reconcile::ElectPreferredLeaders&) { return OkStatus(); }
  Status Do(const reconcile::AlterConfigs& action);
  Status Do(const reconcile::AddVoter& action);
  Status Do(const reconcile::RemoveVoter& action);
  Status Do(const reconcile::UnregisterBroker& action);
  Status Do(const reconcile::UpdateFeature& action);

  env::Executor& executor_;
  env::Random& random_;
  std::map<int32_t, Broker> brokers_;
  std::map<int32_t, DirectoryId> voters_;
  std::map<int32_t, std::string> cordons_;  // The cordon settings, which outlive the registrations.
  // The removed voters, which the leader still reports as observers.
  std::map<int32_t, DirectoryId> removed_;
  std::vector<Partition> partitions_;
  std::vector<Move> moves_;
  std::set<int32_t> permitted_;
  std::map<std::string, std::string> defaults_;  // The cluster-wide dynamic configuration.
  std::map<std::string, std::string> throttled_topics_;
  std::string canary_error_;
  bool must_serve_ = true;
  std::vector<std::string> violations_;
  reconcile::Features features_;
  double fails_before_ = 0, fails_after_ = 0;
  uint64_t disks_ = 0;
};

}  // namespace dohle::tests
