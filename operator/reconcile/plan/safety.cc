#include "operator/reconcile/plan/safety.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

constexpr char kMayHaveLostRecords[] =
    "the volumes may have records that the cluster has lost (run `kubectl dohle cluster losses`, and "
    "acknowledge "
    "the losses once you have saved their records)";

// States what each partition with a replica on the node needs. An in-sync replica only counts if its broker serves,
// because the disk of a fenced broker may be lost too.
enum class ReplicaRule {
  kAnyReplicas,
  kAllInSync,  // All replicas are in sync, and min.insync.replicas remain unless the node stops alone.
  kWritable,  // min.insync.replicas other replicas are in sync, even if the partition already refuses writes.
  // The same, or all other replicas on working disks are in sync if there are fewer. A failed disk could never be
  // replaced otherwise, and two of them would wait for each other.
  kRefillable,
  kOfflineRefillable,  // The same, but only for the replicas that the broker's remaining directories do not serve.
  // A voter needs kRefillable. For another node, one other in-sync replica is enough, because two lost nodes would wait
  // for each other forever after a recovery of the quorum.
  kOneUnlessVoter,
  // The node has left the in-sync replicas, and one other is among them. It has stopped already, so waiting for more
  // would only delay the copy that makes the partition writable again.
  kOneOther,
  kNotLast,  // One other replica is in sync.
  kNoReplicas,
};

// States what the quorum needs if the node is a voter. Every rule counts a voter only if it has caught up within
// kVoterLagLimitMs, and a fenced broker counts too.
enum class VoterRule {
  kAnyVote,
  kMajority,  // The other voters form a majority.
  // The same, but a quorum of one or two voters could never restart then, so it only needs all other voters.
  kIfPossible,
  kIfVoting,  // The same, but a node that lags may always restart, because that may repair the quorum.
  kDynamic,   // The quorum has directory ids (KIP-853), so that an empty disk returns as a new voter.
  kNewVoter,  // It needs kDynamic and kMajority.
  kHandOver,  // It needs kMajority, and no other broker could take over the vote first.
  kLeft,      // In addition, the leader no longer lists the disk as an observer, which could become a voter.
  kNoVote,
};

// States what happens if the broker may have a last copy outside its replicas (see resources::LastCopy).
enum class CopyRule {
  kAnyCopies,  // The broker cannot report anything about a failed disk, which must be replaceable.
  kOnlyLost,  // The first volume has failed. The others go with it, so they need kNoLastCopy unless they are lost too.
  kNoLastCopy,  // The wish waits until the broker has withdrawn its report, and all losses are acknowledged.
};

// States how the Pod ends. Only the last value concerns claims.
enum class PodRule {
  kGraceful,
  kPermit,
  kPermitOrGraceful,  // A serving broker needs a permit.
  kPermitOrShort,     // The same, but another node only gets kHungGraceSeconds.
  kForced,  // Two processes must never write to one volume, so the machine must be confirmed to be off.
  kGone,    // The Pod no longer exists, the controller has fenced the broker, and FlushObstacle() has ended.
};

// Only a wish that discards the data may delete a node's claim, or a Pod that keeps a deleted claim alive.
enum class DataRule { kKeepsData, kDiscardsData };

struct SafetyRule {
  Intent intent;
  ReplicaRule replicas;
  VoterRule voters;
  CopyRule copies;
  PodRule pod;
  DataRule data;
  const char* unobserved;  // Names what must be checked first. If it is null, the wish needs no topology.
};

const SafetyRule& SafetyRuleOf(Intent intent) {
  using enum Intent;
  using enum ReplicaRule;
  using enum VoterRule;
  using enum CopyRule;
  using enum PodRule;
  using enum DataRule;
  constexpr const char* kQuorum = "the quorum";
  constexpr const char* kInSync = "whether the replicas are in sync";
  constexpr const char* kRunning = "whether the node is still running";
  constexpr const char* kOthers = "whether other replicas exist";
  constexpr const char* kWhere = "where the replicas are";
  // clang-format off
  static constexpr SafetyRule kTable[] = {
      {kRestart,         kAllInSync,         kIfPossible, kAnyCopies,  kPermit,           kKeepsData,    kInSync},
      {kRestartUnready,  kAnyReplicas,       kIfPossible, kAnyCopies,  kPermit,           kKeepsData,    kQuorum},
      {kRestartDown,     kAnyReplicas,       kIfVoting,   kAnyCopies,  kGraceful,         kKeepsData,    nullptr},
      {kRestartAtOnce,   kAnyReplicas,       kAnyVote,    kAnyCopies,  kGraceful,         kKeepsData,    nullptr},
      {kFenceController, kAnyReplicas,       kMajority,   kAnyCopies,  kPermit,           kKeepsData,    kQuorum},
      {kRestartHung,     kAnyReplicas,       kMajority,   kAnyCopies,  kPermitOrShort,    kKeepsData,    kQuorum},
      {kStop,            kAnyReplicas,       kAnyVote,    kAnyCopies,  kGraceful,         kKeepsData,    nullptr},
      {kForceDelete,     kAnyReplicas,       kAnyVote,    kAnyCopies,  kForced,           kKeepsData,    kRunning},
      {kWipeDirectory,   kOfflineRefillable, kAnyVote,    kAnyCopies,  kPermitOrShort,    kDiscardsData, kOthers},
      {kWipe,            kRefillable,        kNewVoter,   kOnlyLost,   kPermitOrShort,    kDiscardsData, kOthers},
      {kWipeLostNode,    kOneUnlessVoter,    kNewVoter,   kOnlyLost,   kPermitOrShort,    kDiscardsData, kOthers},
      {kDiscard,         kRefillable,        kNewVoter,   kNoLastCopy, kGraceful,         kDiscardsData, kOthers},
      {kGiveUp,          kOneUnlessVoter,    kNewVoter,   kNoLastCopy, kPermitOrGraceful, kDiscardsData, kWhere},
      {kDeleteGivenUp,   kOneOther,          kLeft,       kNoLastCopy, kGone,             kDiscardsData, kWhere},
      {kStartDrain,      kWritable,          kDynamic,    kAnyCopies,  kGraceful,         kKeepsData,    kWhere},
      {kStopDrained,     kWritable,          kHandOver,   kNoLastCopy, kPermitOrGraceful, kDiscardsData, kWhere},
      {kStayStopped,     kNotLast,           kAnyVote,    kNoLastCopy, kGraceful,         kKeepsData,    kWhere},
      {kDeleteDrained,   kOneOther,          kLeft,       kNoLastCopy, kGone,             kDiscardsData, kWhere},
      {kRemove,          kNoReplicas,        kNoVote,     kAnyCopies,  kGraceful,         kDiscardsData, kWhere},
      {kDeleteRemoved,   kNoReplicas,        kNoVote,     kNoLastCopy, kGone,             kDiscardsData, kWhere},
      {kDeleteCluster,   kAnyReplicas,       kAnyVote,    kAnyCopies,  kGraceful,         kDiscardsData, nullptr},
      {kDeleteUnbound,   kAnyReplicas,       kAnyVote,    kAnyCopies,  kGraceful,         kDiscardsData, nullptr},
      {kRelease,         kAnyReplicas,       kAnyVote,    kAnyCopies,  kGraceful,         kDiscardsData, nullptr},
      {kPrune,           kAnyReplicas,       kAnyVote,    kAnyCopies,  kGraceful,         kKeepsData,    nullptr},
      {kFail,            kWritable,          kMajority,   kAnyCopies,  kGraceful,         kKeepsData,    kInSync},
  };
  // clang-format on
  static_assert(std::size(kTable) == static_cast<size_t>(kFail) + 1);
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
          "and no "
          "other broker can take its replica",
          name(), CountText(others, "in-sync replica"), needed);
    }
    if (rule == kOfflineRefillable && in_sync && partition.leader != kNoNode && IsServing(topology, id))
      return std::nullopt;
    if (others == 0)
      return fmt::format("partition {} has no other in-sync replica, so the disk may hold the last copy",
                         name());
    if (rule == kOneOther || rule == kNotLast || (rule == kOneUnlessVoter && !IsVoter(topology, id)))
      return std::nullopt;
    const auto can_be_in_sync = [&](NodeId other) {
      return other != id && (Has(partition.in_sync, other) || std::ranges::count(failed, other) == 0);
    };
    needed = std::min<int64_t>(needed, std::ranges::count_if(partition.replicas, can_be_in_sync));
    if (others >= needed) return std::nullopt;
    return fmt::format("partition {} has only {} and needs {}", name(),
                       CountText(others, "other in-sync replica"), needed);
  }

  Verdict CheckQuorum(VoterRule rule) const {
    using enum VoterRule;
    const QuorumInfo& quorum = topology.quorum;
    const bool hands_over = rule == kHandOver || rule == kLeft;
    const QuorumVoter* vote = FindVoter(topology, id);
    for (const QuorumVoter& observer : quorum.observers) {
      if (rule == kLeft && observer.id == id && CaughtUp(observer))
        return "the quorum leader has not yet noticed that the node has stopped";
    }
    if (rule == kAnyVote || vote == nullptr) return std::nullopt;
    if (rule == kNoVote) return "the node is still a voter";
    if (rule == kIfVoting && !CaughtUpWithin(*vote, kVoterLagLimitMs)) return std::nullopt;
    if (rule == kDynamic)
      return vote->directory.is_zero()
                 ? Verdict("the broker is a voter in a static quorum and cannot lose its disk")
                 : std::nullopt;
    if (rule == kNewVoter && vote->directory.is_zero())
      return "the node is a voter in a static quorum, and an empty disk would make it forget its votes";
    for (const QuorumVoter& observer : quorum.observers) {
      if (hands_over && !IsVoter(topology, observer.id) && IsServing(topology, observer.id))
        return "another broker must first replace this one as a voter";
    }
    const size_t voters = quorum.voters.size();
    const bool unavoidable = (rule == kIfPossible || rule == kIfVoting) && voters <= 2;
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
  for (const PartitionInfo& partition : scope.partitions.value_or(std::span(topology->partitions))) {
    if (auto refusal = check.CheckPartition(rule.replicas, partition))
      return Obstacle::Brief(*std::move(refusal));
  }
  const bool is_given_up = intent == Intent::kGiveUp || intent == Intent::kDeleteGivenUp;
  if (rule.copies == CopyRule::kNoLastCopy && node.may_have_last_copy()) {
    // A broker that the user has given up never runs again, so it cannot withdraw its report.
    if (!is_given_up) return Obstacle::Brief(kMayHaveLastCopy);
    return Obstacle::Brief(fmt::format("{}; to give them up, remove the annotation {} from its claims",
                                       kMayHaveLastCopy, resources::kLastCopyAnnotation));
  }
  // A broker that has stopped cannot report that it has the records of a later loss.
  const bool may_lack_records = !resources::IsDedicated(node.id.value()) && !is_given_up &&
                                topology->has_losses.value_or(rule.data == DataRule::kDiscardsData);
  if (rule.copies == CopyRule::kNoLastCopy && may_lack_records) return Obstacle::Brief(kMayHaveLostRecords);
  if (auto refusal = check.CheckQuorum(rule.voters)) return Obstacle::Brief(*std::move(refusal));
  if (auto obstacle = rule.pod == PodRule::kGone ? FlushObstacle(node, *topology) : std::nullopt)
    return obstacle;
  if (rule.copies != CopyRule::kOnlyLost || !(node.may_have_last_copy() || may_lack_records))
    return std::nullopt;
  for (const Claim& claim : node.claims) {
    if (claim.index > 0 && !claim.unbound && !node.HasLost(claim))
      return Obstacle::NeedsUser(fmt::format("claim {} may be intact and would be replaced too, but {}",
                                             claim.name,
                                             may_lack_records ? kMayHaveLostRecords : kMayHaveLastCopy));
  }
  return std::nullopt;
}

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
      DOHLE_CHECK(claim != nullptr && (claim->node < 0 || rule.data == DataRule::kDiscardsData));
      DOHLE_CHECK((wish.intent != Intent::kRelease || claim->deleting) &&
                  (wish.intent != Intent::kDeleteUnbound || claim->unbound));
      DOHLE_CHECK(wish.intent != Intent::kDeleteCluster ||
                  input.spec.storage.deletion_policy == api::DeletionPolicy::kDelete);
      // An unbound claim may have been bound since it was observed.
      if (wish.intent == Intent::kDeleteUnbound) deletion.options_.resource_version = claim->resource_version;
      if (claim->foreign == true && !claim->deleting) {
        step.obstacle = Obstacle::NeedsUser(
            "the volume may hold the data of another cluster or node; delete the claim yourself if that data "
            "is "
            "not needed",
            kReasonForeignVolume);
      }
    }
    if (is_pod && rule.data == DataRule::kKeepsData && HasEndangeredClaim(node)) {
      step.obstacle = Obstacle::Brief("a claim of the Pod was deleted, so its volume must be replaced first");
      step.action = std::monostate();  // The status must not report a rolling restart.
    }
    if (step.runnable())
      step.obstacle = Judge(wish.intent, node, input.topology, {.stopping = stopping, .failed = failed});
    if (!step.runnable()) continue;
    if (is_pod || rule.unobserved != nullptr) stopping.push_back(wish.node);
    const bool conditional = rule.pod == PodRule::kPermitOrGraceful || rule.pod == PodRule::kPermitOrShort;
    if (is_pod && (rule.pod == PodRule::kPermit || (conditional && node.serving && node.pod.started))) {
      deletion.permit_ = RestartPermit(wish.node, input.spec);
    } else if (is_pod && (rule.pod == PodRule::kPermitOrShort || rule.pod == PodRule::kForced)) {
      deletion.options_.grace_period_s = rule.pod == PodRule::kForced ? 0 : kHungGraceSeconds;
    }
    step.action = std::move(deletion);
  }
}

}  // namespace dohle::reconcile
