#include "operator/reconcile/decide/plan/safety.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

constexpr char kMayHaveLostRecords[] =
    "the volumes may have records that the cluster has lost (run `kubectl dohle cluster losses`, and "
    "acknowledge the losses once you have saved their records)";

// The condition that each partition with a replica on the node must meet before the deletion is allowed. An
// in-sync replica only counts if its broker is serving, because the disk of a fenced broker may be lost too.
enum class ReplicaRule {
  kAnyReplicas,
  // All replicas are in sync. If other replicas of the partition stop in the same pass, min.insync.replicas
  // of them must also remain.
  kAllInSync,
  kWritable,  // min.insync.replicas other replicas are in sync, even if the partition already refuses writes.
  // Like kWritable, but if fewer than min.insync.replicas other replicas have working disks, it is enough
  // that all of those are in sync. Otherwise the failed disk of such a partition could never be replaced, and
  // two failed disks would wait for each other.
  kRefillable,
  // Like kRefillable, but it skips the partitions that the broker still serves from its working log
  // directories.
  kOfflineRefillable,
  // The node is no longer in the ISR, and at least one other replica is. This rule is for a node that has
  // already stopped. Waiting for more in-sync replicas would only delay the new copy that makes the partition
  // writable again.
  kOneOther,
  kNotLast,  // One other replica is in sync.
  kNoReplicas,
};

// The condition that the metadata quorum must meet if the node is a voter. Another voter counts towards a
// majority only if it has caught up within kVoterLagLimitMs. Such a voter counts even if its broker is
// fenced.
enum class VoterRule {
  kAnyVote,
  kMajority,  // The other voters form a majority.
  // Like kMajority, with two exceptions. A voter that lags may always restart, because that may repair the
  // quorum. In a quorum of one or two voters, the others are never a majority, so it is enough that they have
  // caught up.
  kIfPossible,
  // Like kMajority, but if another broker is available to become a voter, it must take over the vote first.
  kHandOver,
  // Like kHandOver, but the leader must also have stopped listing the node as a caught-up observer. The
  // operator could otherwise add the disk as a voter just when it is deleted.
  kLeft,
  kNoVote,
};

// The condition that protects the node's data. An intent with kKeepsData may delete neither a node's claim
// nor a Pod that keeps the volume of a deleted claim from being erased.
enum class DataRule {
  kKeepsData,
  kUnneededData,  // The caller has found that no records depend on the volume.
  // The volume has failed, so the broker cannot report what it holds, and the volume is not checked. If it is
  // the first volume, the node's other volumes are replaced with it. Those that are still intact must meet
  // kNoLastCopy and kFlushed.
  kFailedData,
  // The broker does not report that it may hold the last copy of records (see resources::LastCopy), and all
  // losses of records are acknowledged.
  kNoLastCopy,
  // Like kNoLastCopy, but the other replicas must also have flushed the records that they share with the
  // broker. If the broker has just stopped, the controller must have fenced it first, because that triggers
  // the flush.
  kFlushed,
};

// States how the Pod is deleted, and whether that needs a restart permit from the active controller. kGone is
// different: it applies to the deletion of a claim, and requires that the Pod has already ended.
enum class PodRule {
  kGraceful,
  kPermit,
  // A node that serves clients or the quorum needs a permit. Another node's Pod is deleted only if it is unchanged.
  kPermitOrGraceful,
  kPermitOrShort,  // A serving broker needs a permit, and another node only gets kHungGraceSeconds.
  kForced,  // Two processes must never write to one volume, so the machine must be confirmed to be off.
  kGone,    // The Pod no longer exists, and the controller has fenced the broker.
};

struct SafetyRule {
  Intent intent;
  ReplicaRule replicas;
  VoterRule voters;
  DataRule data;
  PodRule pod;
  // If the cluster could not be observed, the deletion waits, and this text names what the operator cannot
  // check. If it is null, the deletion is allowed without a topology.
  const char* unobserved;
};

const SafetyRule& SafetyRuleOf(Intent intent) {
  using enum Intent;
  using enum ReplicaRule;
  using enum VoterRule;
  using enum DataRule;
  using enum PodRule;
  constexpr const char* kQuorum = "the quorum";
  constexpr const char* kInSync = "whether the replicas are in sync";
  constexpr const char* kRunning = "whether the node is still running";
  constexpr const char* kOthers = "whether other replicas exist";
  constexpr const char* kWhere = "where the replicas are";
  // clang-format off
  static constexpr SafetyRule kTable[] = {
      {kRestart,        kAllInSync,         kIfPossible, kKeepsData,    kPermit,           kInSync},
      {kRestartUnready, kAnyReplicas,       kIfPossible, kKeepsData,    kPermitOrGraceful, nullptr},
      {kRestartAtOnce,  kAnyReplicas,       kAnyVote,    kKeepsData,    kGraceful,         nullptr},
      {kStopController, kAnyReplicas,       kMajority,   kKeepsData,    kPermit,           kQuorum},
      {kRestartHung,    kAnyReplicas,       kMajority,   kKeepsData,    kPermitOrShort,    kQuorum},
      {kForceDelete,    kAnyReplicas,       kAnyVote,    kKeepsData,    kForced,           kRunning},
      {kStopDrained,    kWritable,          kHandOver,   kNoLastCopy,   kPermitOrGraceful, kWhere},
      {kStopGivenUp,    kNotLast,           kMajority,   kNoLastCopy,   kPermitOrGraceful, kWhere},
      {kStopRemoved,    kNoReplicas,        kNoVote,     kUnneededData, kGraceful,         kWhere},
      {kReleaseVolumes, kOneOther,          kLeft,       kFlushed,      kGone,             kWhere},
      {kWipeDirectory,  kOfflineRefillable, kAnyVote,    kFailedData,   kPermitOrShort,    kOthers},
      {kWipe,           kRefillable,        kMajority,   kFailedData,   kPermitOrShort,    kOthers},
      {kDiscard,        kRefillable,        kMajority,   kFlushed,      kGraceful,         kOthers},
      {kDeleteClaim,    kAnyReplicas,       kAnyVote,    kUnneededData, kGraceful,         nullptr},
      {kDelete,         kAnyReplicas,       kAnyVote,    kKeepsData,    kGraceful,         nullptr},
  };
  // clang-format on
  static_assert(std::size(kTable) == static_cast<size_t>(kDelete) + 1);
  const SafetyRule& rule = kTable[static_cast<size_t>(intent)];
  DOHLE_CHECK(rule.intent == intent);
  return rule;
}

// Applies the rules to one node. Each method returns the reason for a refusal.
struct SafetyCheck {
  using Verdict = std::optional<std::string>;

  bool Remains(NodeId other) const { return other != id && std::ranges::count(stopping, other) == 0; }

  Verdict CheckPartition(ReplicaRule rule, const PartitionInfo& partition) const {
    using enum ReplicaRule;
    if (rule == kAnyReplicas || !Has(partition.replicas, id)) return std::nullopt;
    const auto name = [&] { return NameOf(topology, partition); };
    const bool in_sync = Has(partition.in_sync, id);
    const int64_t others = std::ranges::count_if(
        partition.in_sync, [&](NodeId other) { return Remains(other) && IsServing(topology, other); });
    int64_t needed = std::max(1, topology.topics[partition.topic].min_in_sync_replicas);
    if (rule == kNoReplicas) return fmt::format("partition {} still has a replica on the broker", name());
    if (rule == kAllInSync) {
      if (!DOHLE_RULE(restart_waits_for_replicas)) return std::nullopt;
      if (in_sync && std::ssize(partition.in_sync) < partition.replication_factor())
        return fmt::format("partition {} has other replicas that are not in sync", name());
      const bool shared = std::ranges::any_of(partition.in_sync,
                                              [&](NodeId other) { return other != id && !Remains(other); });
      return in_sync && shared && others < needed ? Verdict("another restart comes first") : std::nullopt;
    }
    if (rule == kOneOther && (in_sync || others == 0))
      return fmt::format("partition {} still depends on the broker's replica", name());
    if (rule == kWritable && others == 0)
      return fmt::format(
          "partition {} has no other in-sync replica, and no other broker can take its replica", name());
    if (rule == kWritable && others < needed) {
      return fmt::format(
          "partition {} would have {} while the broker is down, fewer than its min.insync.replicas of {}, "
          "and no other broker can take its replica",
          name(), CountText(others, "in-sync replica"), needed);
    }
    if (rule == kOfflineRefillable && in_sync && partition.leader != kNoNode && IsServing(topology, id))
      return std::nullopt;
    if (others == 0)
      return fmt::format("partition {} has no other in-sync replica, so the disk may hold the last copy",
                         name());
    if (rule == kOneOther || rule == kNotLast) return std::nullopt;
    const auto can_be_in_sync = [&](NodeId other) {
      return other != id && (Has(partition.in_sync, other) || std::ranges::count(failed, other) == 0);
    };
    needed = std::min<int64_t>(needed, std::ranges::count_if(partition.replicas, can_be_in_sync));
    if (others >= needed) return std::nullopt;
    return fmt::format("partition {} has only {} and needs {}", name(),
                       CountText(others, "other in-sync replica"), needed);
  }

  Verdict CheckPartitions(ReplicaRule rule, std::span<const PartitionInfo> partitions) const {
    for (const PartitionInfo& partition : partitions) {
      if (Verdict refusal = CheckPartition(rule, partition)) return refusal;
    }
    return std::nullopt;
  }

  Verdict CheckQuorum(VoterRule rule, DataRule data = DataRule::kKeepsData) const {
    using enum VoterRule;
    const QuorumInfo& quorum = topology.quorum;
    const bool hands_over = rule == kHandOver || rule == kLeft;
    const QuorumVoter* vote = FindVoter(topology, id);
    // A broker that has been unregistered is no candidate for a vote any more.
    const bool may_return = resources::IsDedicated(id.value()) || FindBroker(topology, id) != nullptr;
    for (const QuorumVoter& observer : quorum.observers) {
      if (rule == kLeft && may_return && observer.id == id && CaughtUp(observer))
        return "the quorum leader has not yet noticed that the node has stopped";
    }
    if (rule == kAnyVote || vote == nullptr) return std::nullopt;
    if (rule == kNoVote) return "the node is still a voter";
    if (rule == kIfPossible && !CaughtUpWithin(*vote, kVoterLagLimitMs)) return std::nullopt;
    // Only with directory ids (KIP-853) does an empty disk return as a new voter.
    if (data != DataRule::kKeepsData && vote->directory.is_zero())
      return "the node is a voter in a static quorum, and an empty disk would make it forget its votes";
    for (const QuorumVoter& observer : quorum.observers) {
      if (hands_over && !IsVoter(topology, observer.id) && IsServing(topology, observer.id))
        return "another broker must first replace this one as a voter";
    }
    const size_t voters = quorum.voters.size();
    const bool unavoidable = rule == kIfPossible && voters <= 2;
    size_t others = 0;
    for (const QuorumVoter& voter : quorum.voters) {
      if (Remains(voter.id) && CaughtUpWithin(voter, kVoterLagLimitMs)) {
        ++others;
      } else if (unavoidable && voter.id != id) {
        return fmt::format("voter {} has not caught up with the quorum leader", voter.id.value());
      }
    }
    if (unavoidable || others >= Majority(voters)) return std::nullopt;
    if (hands_over) {
      return fmt::format(
          "the quorum would lose its majority without this broker, with only {} of {} voters caught up",
          others, voters);
    }
    return fmt::format("the quorum needs {} of its {}, but would have {} caught up without this node",
                       Majority(voters), CountText(voters, "voter"), others);
  }

  const Topology& topology;
  NodeId id;
  std::span<const NodeId> stopping, failed;
};

std::optional<Obstacle> ForcedDeletionObstacle(const Node& node, const Topology& topology) {
  const PodState& pod = node.pod;
  if (IsServing(topology, node.id)) {
    return Obstacle::Brief(
        fmt::format("the quorum still gets heartbeats from {}, so Node {} has not stopped the Pod; check "
                    "the Node's kubelet",
                    resources::NodeText(node.id.value()), pod.node));
  }
  if (IsOff(pod.node_state)) return std::nullopt;
  if (pod.node_state == NodeState::kNotReady) {
    return Obstacle::NeedsUser(fmt::format(
        "Node {0} is not responding, so the Pod may still be writing to its volume; if you are sure that "
        "the machine is off, run `kubectl taint nodes {0} "
        "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`",
        pod.node));
  }
  if (pod.node_state == NodeState::kReady) {
    return Obstacle::NeedsUser(fmt::format(
        "Node {} is ready but does not terminate the Pod; see `kubectl describe pod {}` and the log of "
        "the Node's kubelet",
        pod.node, pod.name));
  }
  return Obstacle::NeedsUser(fmt::format(
      "the operator cannot read Node {}; grant it `get` on Nodes (rbac.readNodes in the Helm chart), or, "
      "if you are sure that the machine is off, run `kubectl delete pod {} --force`",
      pod.node, pod.name));
}

// Returns the request with which the active controller confirms that `node` may stop. Its key exists only in Dohle.
AlterConfigs RestartPermit(NodeId node, const api::ClusterSpec& spec) {
  // A permit lasts for a minute longer than the grace period. The controller grants at most 15 minutes.
  const api::PodTemplate& pod = resources::PodTemplateOf(spec, resources::RoleOf(node.value()));
  const int64_t seconds = std::min<int64_t>(int64_t{60} + pod.termination_grace_period_seconds, 14 * 60);
  AlterConfigs permit;
  permit.changes.push_back({.kind = AlterConfigs::Kind::kBroker,
                            .name = fmt::format("{}", node.value()),
                            .key = "dohle.restart.permit.ms",
                            .value = fmt::format("{}", seconds * 1000),
                            .forward_to_controller = resources::IsDedicated(node.value())});
  return permit;
}

// When a broker stops, its volumes may be the only ones on which some records have been flushed to disk. The
// other replicas flush their logs when the controller fences the broker. Returns an obstacle until they have
// confirmed that, because the volumes of `node` must not be given up earlier.
std::optional<Obstacle> FlushObstacle(const Node& node, const Topology& topology) {
  const BrokerInfo* broker = FindBroker(topology, node.id);
  if (broker == nullptr || ReplicasOn(topology, node.id) == 0) return std::nullopt;
  const PodState& pod = node.pod;
  const bool exited = pod.ExitedWith(kDiskFailureExitCode) && !pod.container_running;
  if (!broker->fenced && (!pod.exists() || pod.deleting || exited))
    return Obstacle::Brief("the broker has just stopped, and the other replicas must flush their logs first");
  if (broker->unflushed_peers.empty() || !DOHLE_RULE(await_flush_of_peers)) return std::nullopt;
  return Obstacle::Brief(fmt::format("broker {} has not confirmed yet that it has flushed its replicas",
                                     broker->unflushed_peers.begin()->value()));
}

// Returns true if `node` is a broker and the cluster has an unacknowledged loss of records. The broker's
// volumes may hold those records, and a broker that stopped before the loss cannot report that. `if_unknown`
// is used if the list of losses could not be read.
bool MayHaveLostRecords(const Node& node, const Topology& topology, bool if_unknown) {
  return !resources::IsDedicated(node.id.value()) && topology.has_losses.value_or(if_unknown);
}

std::optional<Obstacle> LastCopyObstacle(const Node& node, const Topology& topology, bool given_up) {
  // The user has given up the volumes of a broker that is down, so the broker will never run on them again to
  // withdraw its report of a last copy. The message therefore explains how to remove the report by hand.
  if (node.may_have_last_copy() && given_up) {
    return Obstacle::Brief(fmt::format("{}; to give them up, remove the annotation {} from its claims",
                                       kMayHaveLastCopy, resources::kLastCopyAnnotation));
  }
  if (node.may_have_last_copy()) return Obstacle::Brief(kMayHaveLastCopy);
  if (!given_up && MayHaveLostRecords(node, topology, true)) return Obstacle::Brief(kMayHaveLostRecords);
  return std::nullopt;
}

// Protects the volumes that would be replaced together with the node's failed first volume.
std::optional<Obstacle> IntactVolumeObstacle(const Node& node, const Topology& topology, bool after_flush) {
  const bool has_losses = MayHaveLostRecords(node, topology, true);
  bool has_intact = false, has_lost_node = false;
  for (const Claim& claim : node.claims) {
    has_lost_node = has_lost_node || node.HasLostHost(claim);
    if (claim.index <= 0 || node.HasLost(claim)) continue;
    has_intact = has_intact || !claim.deleting;
    if (!claim.unbound && (has_losses || node.may_have_last_copy())) {
      return Obstacle::NeedsUser(fmt::format("claim {} may be intact and would be replaced too, but {}",
                                             claim.name,
                                             has_losses ? kMayHaveLostRecords : kMayHaveLastCopy));
    }
  }
  // The disks of a lost Node may be intact too.
  if (after_flush || !(has_intact || has_lost_node)) return std::nullopt;
  if (auto obstacle = FlushObstacle(node, topology)) return obstacle;
  if (!has_intact || !node.serving) return std::nullopt;
  return Obstacle::Brief("the broker must stop first, because it still serves from its other volumes");
}

bool NeedsPermit(PodRule rule, const Node& node, const Topology* topology) {
  if (rule == PodRule::kPermitOrShort) return node.serving && node.pod.started;
  if (rule != PodRule::kPermitOrGraceful) return rule == PodRule::kPermit;
  if (topology == nullptr || !resources::IsDedicated(node.id.value())) return node.serving;
  const QuorumVoter* vote = FindVoter(*topology, node.id);
  return vote != nullptr && CaughtUpWithin(*vote, kVoterLagLimitMs);
}

// Returns an obstacle if the claim that `wish` names must not be deleted, whatever the state of Kafka is.
std::optional<Obstacle> ClaimObstacle(const Wish& wish, const Claim& claim, const api::ClusterSpec& spec) {
  DOHLE_CHECK(claim.node < 0 || SafetyRuleOf(wish.intent).data != DataRule::kKeepsData);
  // The claims of a deleted Cluster belong to no node.
  const bool is_abandoned = claim.node < 0 && spec.storage.deletion_policy == api::DeletionPolicy::kDelete;
  DOHLE_CHECK(wish.intent != Intent::kDeleteClaim || claim.deleting || claim.unbound || is_abandoned);
  if (claim.foreign != true || claim.deleting) return std::nullopt;
  return Obstacle::NeedsUser(
      "the volume may hold the data of another cluster or node; delete the claim yourself if that data is "
      "not needed",
      kReasonForeignVolume);
}

}  // namespace

std::optional<Obstacle> Judge(Intent intent, const Node& node, const Topology* topology,
                              const JudgeScope& scope) {
  const SafetyRule& rule = SafetyRuleOf(intent);
  if (topology == nullptr && rule.unobserved == nullptr) return std::nullopt;
  if (topology == nullptr)
    return Obstacle::Brief(
        fmt::format("no broker answers, so the operator cannot check {}", rule.unobserved));
  DOHLE_CHECK(node.id != kNoNode || rule.unobserved == nullptr);
  if (rule.pod == PodRule::kForced) return ForcedDeletionObstacle(node, *topology);
  if (rule.pod == PodRule::kGone && node.pod.exists())
    return Obstacle::Brief(fmt::format("the {} must stop first", resources::ComponentOf(node.id.value())));
  if (rule.pod == PodRule::kGone && IsServing(*topology, node.id))
    return Obstacle::Brief("the controller has not fenced the broker yet");
  const SafetyCheck check{*topology, node.id, scope.stopping, scope.failed};
  if (auto refusal = check.CheckPartitions(rule.replicas, topology->partitions))
    return Obstacle::Brief(*std::move(refusal));
  if (rule.data == DataRule::kNoLastCopy || rule.data == DataRule::kFlushed) {
    if (auto obstacle = LastCopyObstacle(node, *topology, scope.given_up)) return obstacle;
  }
  if (auto refusal = check.CheckQuorum(rule.voters, rule.data)) return Obstacle::Brief(*std::move(refusal));
  if (intent == Intent::kWipe) return IntactVolumeObstacle(node, *topology, scope.after_flush);
  return rule.data == DataRule::kFlushed && !scope.after_flush ? FlushObstacle(node, *topology)
                                                               : std::nullopt;
}

std::optional<std::string> WhyPartitionsNeed(NodeId id, const Topology& topology,
                                             std::span<const PartitionInfo> partitions) {
  return SafetyCheck{topology, id}.CheckPartitions(ReplicaRule::kWritable, partitions);
}

std::optional<std::string> WhyClientsNeed(NodeId id, const Topology& topology,
                                          std::span<const PartitionInfo> partitions) {
  if (auto reason = WhyPartitionsNeed(id, topology, partitions)) return reason;
  return SafetyCheck{topology, id}.CheckQuorum(VoterRule::kMajority);
}

bool MustStartAgain(const Node& node, const Topology& topology) {
  // If the list of losses could not be read, assume that there are none. A single failed request must not
  // start the broker again.
  return node.may_have_last_copy() || MayHaveLostRecords(node, topology, false) ||
         SafetyCheck{topology, node.id}.CheckPartitions(ReplicaRule::kNotLast, topology.partitions);
}

bool IsDispensable(int32_t id, std::span<const resources::Member> members, const Nodes& nodes,
                   const Topology* topology) {
  const auto is_ready = [&](const resources::Member& other) {
    return other.id == id || nodes[other.id].pod.ready;
  };
  return nodes.by_id.contains(id) && !Judge(Intent::kDiscard, nodes[id], topology, {.after_flush = true}) &&
         std::ranges::all_of(members, is_ready);
}

bool HasEndangeredClaim(const Node& node) {
  const auto endangered = [](const Claim& claim) { return claim.deleted_under_pod && !claim.retained; };
  return std::ranges::any_of(node.claims, endangered);
}

void GrantWishes(const SafetyInput& input, PlannedSteps* steps) {
  std::vector<NodeId> stopping, failed;
  for (const auto& [id, node] : input.nodes.by_id) {
    if (node.has_failed_disk()) failed.push_back(node.id);
  }
  for (PlannedStep& step : *steps) {
    if (step.wish() == nullptr) continue;
    Deletion deletion(*step.wish());
    const Wish& wish = deletion.wish();
    const SafetyRule& rule = SafetyRuleOf(wish.intent);
    const Node& node = input.nodes[wish.node.value()];
    const bool is_pod = wish.key.resource == k8s::kPods;
    if (wish.key.resource == k8s::kPersistentVolumeClaims) {
      const Claim* claim = input.nodes.FindClaim(wish.key.name.name);
      DOHLE_CHECK(claim != nullptr);
      // An unbound claim may have been bound since it was observed.
      if (wish.intent == Intent::kDeleteClaim && claim->unbound && !claim->deleting && claim->node >= 0)
        deletion.options_.resource_version = claim->resource_version;
      if (auto obstacle = ClaimObstacle(wish, *claim, input.spec)) step.obstacle = std::move(obstacle);
    }
    if (is_pod && rule.data == DataRule::kKeepsData && HasEndangeredClaim(node)) {
      step.obstacle = Obstacle::Brief("a claim of the Pod was deleted, so its volume must be replaced first");
      step.action = std::monostate();  // The status must not report a rolling restart.
    }
    if (step.runnable())
      step.obstacle = Judge(wish.intent, node, input.topology, {stopping, failed, wish.given_up});
    if (!step.runnable()) continue;
    if (is_pod || rule.unobserved != nullptr) stopping.push_back(wish.node);
    if (is_pod && NeedsPermit(rule.pod, node, input.topology)) {
      deletion.permit_ = RestartPermit(wish.node, input.spec);
    } else if (is_pod && rule.pod == PodRule::kPermitOrGraceful) {
      // If the node has become ready since it was observed, the API server refuses the deletion.
      deletion.options_.resource_version = node.pod.resource_version;
    } else if (is_pod && (rule.pod == PodRule::kPermitOrShort || rule.pod == PodRule::kForced)) {
      deletion.options_.grace_period_s = rule.pod == PodRule::kForced ? 0 : kHungGraceSeconds;
    }
    step.action = std::move(deletion);
  }
}

}  // namespace dohle::reconcile
