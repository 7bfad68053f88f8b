// Guard fails a scenario as soon as a change of the Cluster "main" breaks one of these rules:
//
// - A node is stopped only if each of its partitions keeps min.insync.replicas, and the quorum keeps its majority. A
//   partition or a quorum that cannot spare any node must keep all others. Hibernation and deletion are exempt.
// - A volume is deleted only if each of its partitions has another in-sync replica.
// - Every replica is on a registered broker, and no topic of ExpectReplicas() loses a replica.
// - Every voter has the controller role, and was added with its present volume. A majority of the voters runs after the
//   removal of a voter. No two volumes ever have the same directory id.
// - The running nodes are at most one stage of internal TLS apart.
//
// It attributes every deletion of a Pod or a volume to the operator, so it suits only scenarios whose own deletions
// are harmless.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/product/cluster/inspector.h"

namespace dohle::product {

class Guard {
 public:
  // The arguments must outlive this object, which must outlive World::StopClients().
  Guard(World& world, Inspector& inspector) : world_(world), inspector_(inspector) {}

  // Enforces the rules from now on. Call it only once.
  void Start();
  void ExpectReplicas(const std::string& topic, size_t replicas) { replicas_[topic] = replicas; }

 private:
  // The stop of a node or the deletion of its volume, which the next inspection judges.
  struct Removal {
    absl::Duration time;
    NodeId node;
    bool volume = false;
    std::map<NodeId, RunningNode> others;  // The nodes that kept running.
    std::optional<Inspection> before;
  };

  void OnPod(const Object& before, const Object& after);
  void OnInspection(const Inspection& now);
  // These methods describe a broken rule, or return an empty string.
  std::string JudgePartitions(const Removal& removal, const Inspection& now) const;
  std::string JudgeState(const Inspection& now) const;
  std::string JudgeVoterChange(const Inspection& before, const Inspection& now) const;

  World& world_;
  Inspector& inspector_;
  std::map<std::string, size_t> replicas_;
  std::vector<Removal> removals_;
  std::string suspicion_;  // The last result of JudgeState().
};

}  // namespace dohle::product
