#include "operator/reconcile/report/diagnosis.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/report/cluster_status.h"
#include "operator/resources/names.h"
#include "operator/resources/node_text.h"

namespace dohle::reconcile {
namespace {

// A blocked step with one of these reasons explains why Pods do not start or form no quorum, so it is
// reported ahead of those symptoms. The most important reason comes first.
constexpr std::string_view kRootCauseSteps[] = {kReasonForeignVolume, kReasonAllVolumesLost,
                                                kReasonQuorumLost, kReasonStorageClassUnusable};
// If a container was killed for lack of memory and runs again, the kill is still reported until it is this
// old. The kubelet resets the container's restart back-off after the same time.
constexpr int64_t kRecentKillMs = 600'000;

// Returns true if the operator is in the middle of a change that may take replicas out of sync.
bool IsChangeInProgress(const ClusterObservation& s) {
  return !s.cluster->spec.paused && std::ranges::any_of(s.plan.steps, [](const PlannedStep& step) {
    return !step.long_wait() && !step.background() && !step.needs_user();
  });
}

// Returns true if all lagging replicas are on recently started brokers, which are expected to catch up.
bool OnlyRestartedBrokersLag(const ClusterObservation& s, int64_t now_ms) {
  constexpr int64_t kMaxCatchUpMs = 60'000;
  absl::flat_hash_set<NodeId> recently_started;
  for (const PodState& pod : s.brokers()) {
    if (!pod.name.empty() && now_ms - pod.started_ms < kMaxCatchUpMs) recently_started.insert(pod.id);
  }
  const auto follows = [&](const PartitionInfo& partition) {
    return std::ranges::all_of(partition.replicas, [&](NodeId id) {
      return Has(partition.in_sync, id) || Has(partition.adding, id) || recently_started.contains(id);
    });
  };
  return std::ranges::all_of(s.topology.partitions, follows);
}

// Returns true if repeating the request that ended with `failure` may well succeed.
bool IsRetriable(const Status& failure) {
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure) || absl::IsAborted(failure) ||
         absl::IsCancelled(failure) || absl::IsNotFound(failure) || absl::IsAlreadyExists(failure);
}

// Returns the most severe problem, or the first one if several are equally severe. `node_problems` must not
// be empty.
const NodeProblem& MostSevere(const std::vector<NodeProblem>& node_problems) {
  // Reasons that are not listed rank last.
  static constexpr std::string_view kBySeverity[] = {kReasonVolumeFailed, kReasonDataDamaged,
                                                     kReasonVolumeFull, kReasonPodFailing,
                                                     kReasonBrokerUnreachable};
  return *std::ranges::min_element(node_problems, {}, [](const NodeProblem& problem) {
    return std::ranges::find(kBySeverity, std::string_view(problem.reason));
  });
}

// Returns the last known voters. If the status has none, returns the nodes that the operator would choose.
std::vector<int32_t> PresumedVoters(const ClusterObservation& s) {
  std::vector<int32_t> voters = s.cluster->status.last_known_voters;
  if (!voters.empty()) return voters;
  const int32_t wanted = WantedVoters(*s.cluster, s.membership);
  for (const PodState& pod : s.controllers().empty() ? s.brokers() : s.controllers()) {
    if (std::ssize(voters) < wanted) voters.push_back(pod.id.value());
  }
  return voters;
}

// Returns the explanation for a quorum that has no leader, although enough `voters` have ready Pods. The Pod
// of a frozen node stays ready for a while, so the text names the voters that have not answered the
// operator's request for their quorum report.
std::string ReadyVotersText(const ClusterObservation& s, const std::vector<int32_t>& voters) {
  std::vector<std::string> silent;
  for (const int32_t id : voters) {
    if (std::ranges::count(s.quorum_reports, id, &recovery::Report::node) == 0)
      silent.push_back(resources::NodeText(id));
  }
  // If no node answers, the operator's own network may have failed.
  if (silent.empty() || silent.size() == voters.size()) {
    return fmt::format(
        "Enough of its voters ({}) have ready Pods, so check their logs and the network between them.",
        fmt::join(voters, ", "));
  }
  return fmt::format(
      "It needs {} of its {}, but {} {} not respond. Check the Pods, their logs and their Nodes.",
      Majority(voters.size()), CountText(voters.size(), "voter"), JoinWithAnd(silent),
      silent.size() == 1 ? "does" : "do");
}

// Returns true if the user has asked for all brokers to stop.
bool IsStopRequested(const ClusterObservation& s) {
  return s.cluster->spec.hibernated || s.brokers().empty() ||
         (!s.membership.stopped.empty() &&
          std::ranges::none_of(s.membership.brokers(), &resources::Member::runs));
}

using HealthKind = kafka::health::ProblemKind;

std::string MessageOf(const kafka::health::Problem& problem) {
  return problem.text + " " + problem.next_step;
}

class ProblemFinder {
 public:
  ProblemFinder(const ClusterObservation& observation, int64_t now_ms, Diagnosis* diagnosis)
      : s_(observation), now_ms_(now_ms), summary_(diagnosis->summary.get()), diagnosis_(*diagnosis) {}

  // The order of these statements is the ranking of all problems.
  void AddAll() {
    const CertificateReport& certificates = s_.certificates;
    const bool retriable = IsRetriable(s_.step_failure);
    const ClusterProblem failed_step{kReasonStepFailed, std::string(Message(s_.step_failure)), retriable};
    const NodeProblem* failure = s_.plan.node_problems.empty() ? nullptr : &MostSevere(s_.plan.node_problems);
    const bool hung = failure != nullptr && failure->reason == kReasonBrokerUnreachable;
    const ObjectStorageReport& store = s_.object_storage;
    const bool lacks_store = store.reason == kReasonObjectStorageRequired;
    const bool refills = store.reason == kReasonRefillPending;

    // These are causes that the user has to remove.
    if (!s_.cluster->errors.empty()) Add({kReasonInvalidSpec, api::ToString(s_.cluster->errors)});
    if (s_.restore.failed())
      Add({.reason = kReasonRestoreFailed, .message = s_.restore.message, .self_contained = true});
    AddRootCauseSteps();
    if (!s_.step_failure.ok() && !retriable) Add(failed_step);
    if (!certificates.ready && !certificates.unusable_secrets.empty())
      Add({certificates.reason, certificates.message, certificates.transient});
    // A lost Node or volume needs its own advice, even if the rest of its zone is down too.
    if (failure == nullptr || hung || failure->reason == kReasonPodFailing) AddDownZones();
    if (failure != nullptr && !hung) Add({failure->reason, failure->message});
    AddDownNodes();
    AddMemoryKills(/*recovered=*/false);
    AddFullVolumes();
    if (hung) Add({failure->reason, failure->message});
    AddFailingPods();
    if (lacks_store) Add({.reason = store.reason, .message = store.message, .self_contained = true});

    // These often follow from the causes above. Without a quorum, most steps fail or are blocked too.
    AddMissingQuorum();
    if (retriable) Add(failed_step);
    AddMemoryKills(/*recovered=*/true);
    if (!s_.plan.roll_halted.empty())
      Add({kReasonStepBlocked,
           AsSentence(fmt::format("The rolling restart has halted: {}", s_.plan.roll_halted))});
    AddBlockedSteps();
    AddSilentBrokers();
    AddPartitions();
    if (refills) Add({store.reason, store.message, store.transient, /*stops_writes=*/true});
    AddOverdueNodes();

    // The cluster serves despite these.
    AddSuspendedUsers();
    if (store.ready == false && !lacks_store && !refills) Add({store.reason, store.message, store.transient});
    AddDamagedReplicas();  // A repair may be waiting for the store.
    if (std::string problem = RackProblem(s_.racks); !problem.empty())
      Add({kReasonRackUnknown, std::move(problem)});
    if (const auto& routes = s_.routes_condition;
        routes && !routes->ready && routes->reason != kReasonNotObserved)
      Add({routes->reason, routes->message, routes->transient});
    if (!certificates.ready && certificates.unusable_secrets.empty())
      Add({certificates.reason, certificates.message, certificates.transient});
  }

 private:
  void Add(ClusterProblem problem) { diagnosis_.problems.push_back(std::move(problem)); }

  bool IsPodReady(NodeId id) const {
    return std::ranges::any_of(s_.pods, [id](const PodState& pod) { return pod.id == id && pod.ready; });
  }
  std::string PodNameOf(NodeId id) const {
    return resources::PodName(s_.cluster->meta.name.name, id.value());
  }

  // Returns true if a stop, a start, or the restart of an indispensable voter explains why the cluster is down.
  bool IsDowntimeExpected() const {
    if (IsStopRequested(s_)) return true;
    if (s_.all_ready() || !s_.overdue.empty()) return false;
    return s_.starting || (IsChangeInProgress(s_) && PresumedVoters(s_).size() < 3);
  }

  static std::string BlockedText(const PlannedStep& step) {
    return AsSentence(fmt::format("The step {} on {} is blocked: {}", step.description.action,
                                  step.description.object, step.obstacle->text));
  }

  void AddRootCauseSteps() {
    for (const std::string_view reason : kRootCauseSteps) {
      for (const PlannedStep& step : s_.plan.steps) {
        if (step.needs_user() && step.obstacle->reason == reason)
          Add({.reason = reason, .message = BlockedText(step), .self_contained = true});
      }
    }
  }

  void AddBlockedSteps() {
    // Many steps are blocked for a moment while the controller changes or replicas catch up.
    const bool transient = summary_ == nullptr || s_.operation.has_value() || diagnosis_.catches_up;
    for (const bool named : {true, false}) {
      const auto step = std::ranges::find_if(s_.plan.steps, [named](const PlannedStep& candidate) {
        return candidate.needs_user() && candidate.obstacle->reason.has_value() == named;
      });
      if (step != s_.plan.steps.end())
        Add({step->obstacle->reason.value_or(kReasonStepBlocked), BlockedText(*step), transient});
    }
  }

  // Reports each zone that is down. It is not enough that none of the zone's brokers serves, because a
  // rolling restart can cause that too. The Kubernetes Nodes of all those brokers must also be down or
  // missing.
  void AddDownZones() {
    for (const std::string& zone : s_.membership.down_zones) {
      size_t brokers = 0, without_node = 0;
      for (const PodState& pod : s_.brokers()) {
        if (s_.membership.nodes[pod.id.value()].zone != zone) continue;
        ++brokers;
        if (pod.kubelet_silent || pod.volume_affinity_conflict) ++without_node;
      }
      if (brokers < 2 || without_node < brokers || s_.local_mode) continue;
      Add({kReasonNodeDown,
           fmt::format(
               "Zone {} is down with all of its {} brokers. The operator removes no broker and moves no "
               "replica until it returns. If it will not return, see \"A zone is down\" in "
               "docs/how-to/zones.md.",
               zone, brokers)});
    }
  }

  void AddDownNodes() {
    std::set<std::string> down;
    std::vector<std::string> affected;
    for (const PodState& pod : s_.pods) {
      // The Pod's own conditions are the only evidence if the operator may not read Nodes.
      if (pod.kubelet_silent && !s_.local_mode) down.insert(pod.node);
    }
    for (const auto& [node, state] : s_.node_states) {
      if (state == NodeState::kNotReady || state == NodeState::kOutOfService) down.insert(node);
      if (state == NodeState::kReady) down.erase(node);
    }
    for (const PodState& pod : s_.pods) {
      if (down.contains(pod.node) || pod.volume_affinity_conflict)
        affected.push_back(resources::NodeText(pod.id.value()));
    }
    if (down.empty() || affected.empty()) return;
    // Kubernetes briefly marks healthy Nodes as not ready after the API server has stalled.
    Add({kReasonNodeDown,
         fmt::format("Node {} {} down, which affects {}. Start the machine or repair its kubelet. If it will "
                     "not return, see \"A Node is down\" in docs/how-to/recover.md.",
                     fmt::join(down, " and Node "), down.size() == 1 ? "is" : "are", JoinWithAnd(affected)),
         /*transient=*/true});
  }

  // Reports the containers that were killed for lack of memory. If `recovered` is true, it covers only the
  // Pods that are ready again, and otherwise only those that are not ready.
  void AddMemoryKills(bool recovered) {
    for (const PodState& pod : s_.pods) {
      if (pod.out_of_memory.empty() || pod.deleting || pod.ready != recovered) continue;
      if (pod.crash_looping || now_ms_ - pod.out_of_memory_ms < kRecentKillMs)
        Add({kReasonOutOfMemory, AsSentence(pod.out_of_memory)});
    }
  }

  void AddFullVolumes() {
    if (summary_ == nullptr) return;
    for (const kafka::health::Problem& problem : summary_->health.problems) {
      if (problem.kind != HealthKind::kFullLogDir) continue;
      Add({.reason = kReasonVolumeFull,
           .message = MessageOf(problem),
           .stops_writes = problem.stops_writes,
           .self_contained = true});
    }
  }

  void AddFailingPods() {
    for (const std::span<const PodState> pods : {s_.controllers(), s_.brokers()}) {
      for (const PodState& pod : pods) {
        if (pod.problem_reason.empty()) continue;
        // A new Pod is unschedulable until its volume has been provisioned.
        ClusterProblem problem{pod.problem_reason, AsSentence(pod.problem_message),
                               pod.problem_reason == kReasonUnschedulable};
        if (problem.transient && !pod.zone.empty()) {
          // Another Node would not help a Pod with a local volume.
          const auto is_local = [](const Claim& claim) { return claim.host_state != NodeState::kUnknown; };
          if (std::ranges::none_of(s_.membership.nodes[pod.id.value()].claims, is_local))
            problem.message += fmt::format(
                " It must run in zone {}. Add a Node there, or change spec.rack.zones.", pod.zone);
        }
        Add(std::move(problem));
      }
    }
  }

  void AddMissingQuorum() {
    if (summary_ != nullptr || IsDowntimeExpected() || s_.pods.size() + s_.membership.stopped.size() == 1)
      return;
    const std::vector<int32_t> voters = PresumedVoters(s_);
    std::vector<std::string> missing;
    std::string first_step = "Check the Pods, their logs and their Nodes.";
    for (const int32_t id : voters) {
      const bool stopped = std::ranges::count(s_.membership.stopped, id) > 0;
      if (!IsPodReady(NodeId(id))) missing.push_back(resources::NodeText(id) + (stopped ? " (stopped)" : ""));
      if (stopped) {
        first_step = fmt::format(
            "Start the stopped nodes with `kubectl dohle start {} all -n {}`, and check the Pods of the "
            "others.",
            s_.cluster->meta.name.name, s_.cluster->meta.name.ns);
      }
    }
    const bool lacks_majority = !missing.empty() && 2 * missing.size() >= voters.size();
    if (!lacks_majority && !IsNoQuorumLeader(s_.observe_status)) return;
    const std::string evidence =
        lacks_majority ? fmt::format("It needs {} of its {}, but {} {} not ready. {}",
                                     Majority(voters.size()), CountText(voters.size(), "voter"),
                                     JoinWithAnd(missing), missing.size() == 1 ? "is" : "are", first_step)
                       : ReadyVotersText(s_, voters);
    Add({.reason = kReasonNoQuorum,
         .message =
             fmt::format("The metadata quorum has no leader. {} If a majority has permanently lost its "
                         "metadata, run `kubectl dohle recover-quorum {} -n {}`.",
                         evidence, s_.cluster->meta.name.name, s_.cluster->meta.name.ns),
         .transient = true,
         .stops_writes = lacks_majority || !s_.in_grace_period});
  }

  void AddSilentBrokers() {
    if (IsDowntimeExpected()) return;
    if (summary_ == nullptr && s_.ready_brokers() == 0) {
      return Add({kReasonPodFailing,
                  fmt::format("No broker is ready. See `kubectl describe pod {0}` and `kubectl logs {0}`.",
                              PodNameOf(s_.brokers().front().id)),
                  /*transient=*/true});
    }
    if (summary_ == nullptr) {
      return Add({kReasonBrokerUnreachable,
                  fmt::format("{} are ready, but no broker answers the operator: {}", ReadyCountText(s_),
                              Message(s_.observe_status)),
                  /*transient=*/true});
    }
    for (const kafka::health::Problem& problem : summary_->health.problems) {
      if (problem.kind == HealthKind::kOfflineBroker) {
        // A broker has dropped out if it was fenced without being restarted. That is never part of a routine
        // operation, so the problem gets no grace period.
        const bool dropped_out = Has(s_.dropped_out, problem.node);
        if (dropped_out || IsPodReady(problem.node))
          Add({kReasonBrokerUnreachable, MessageOf(problem), !dropped_out});
      }
      if (problem.kind != HealthKind::kSilentBroker || !IsPodReady(problem.node)) continue;
      Add({.reason = kReasonBrokerUnreachable,
           .message = fmt::format(
               "Pod {} is ready, but its broker does not answer the operator. Check its log and the network.",
               PodNameOf(problem.node)),
           .transient = true,
           .stops_writes = !s_.in_grace_period && problem.stops_writes});
    }
  }

  void AddPartitions() {
    // Partitions go offline while a cluster starts or hibernates, and that is expected.
    const bool starts = s_.starting && !s_.all_ready() && s_.overdue.empty();
    if (summary_ == nullptr || s_.cluster->spec.hibernated || starts) return;
    const bool changing = IsChangeInProgress(s_);
    for (const kafka::health::Problem& problem : summary_->health.problems) {
      if (problem.kind == HealthKind::kOfflinePartitions) {
        // A partition with a single replica is offline for as long as its broker restarts.
        Add({kReasonPartitionsOffline, MessageOf(problem), changing || !s_.all_ready(),
             problem.stops_writes});
      } else if (problem.kind == HealthKind::kLeaderNotServing) {
        // A leader can briefly omit a new or moved partition from the description of its log directories, so
        // this problem is transient.
        Add({kReasonPartitionsOffline, MessageOf(problem), /*transient=*/true,
             /*stops_writes=*/!s_.in_grace_period});
      } else if (problem.kind == HealthKind::kBelowMinInSync) {
        Add({kReasonPartitionsUnwritable, MessageOf(problem), /*transient=*/true, problem.stops_writes});
      } else if (problem.kind == HealthKind::kHangingTransaction) {
        Add({kReasonTransactionHanging, MessageOf(problem)});
      } else if (problem.kind == HealthKind::kUnderReplicated && !diagnosis_.catches_up && !changing) {
        Add({kReasonPartitionsUnderReplicated, WithStoppedBrokers(problem), /*transient=*/true});
      }
    }
  }

  // Returns the message of a problem with replicas. If the user has stopped a broker, the advice is to start it.
  std::string WithStoppedBrokers(const kafka::health::Problem& problem) const {
    const auto stopped = std::ranges::find_if_not(s_.membership.stopped, resources::IsDedicated);
    if (stopped == s_.membership.stopped.end()) return MessageOf(problem);
    return fmt::format("{0} Broker {1} is stopped. Run `kubectl dohle start {2} {1} -n {3}` to start it.",
                       problem.text, *stopped, s_.cluster->meta.name.name, s_.cluster->meta.name.ns);
  }

  // Reports the brokers that are waiting for the repair of damaged replicas. Unlike the message for the
  // reason DataDamaged, this one does not suggest replacing the volume, because the volume may hold the last
  // copy of other records.
  void AddDamagedReplicas() {
    const std::vector<NodeId>& ids = s_.awaiting_repair;
    if (ids.empty() || IsStopRequested(s_)) return;
    Add({kReasonReplicasDamaged,
         fmt::format(
             "Damaged replicas in Pod {0}{1} are not repaired yet, so consumers may be unable to continue. "
             "Keep all volumes, and see `kubectl logs {0}`.",
             PodNameOf(ids.front()), ids.size() == 1 ? "" : fmt::format(" and {} more", ids.size() - 1)),
         /*transient=*/true});
  }

  void AddSuspendedUsers() {
    const std::vector<std::string>& names = s_.suspended_users;
    if (names.empty() || IsStopRequested(s_)) return;
    // A principal is also suspended for a moment while the operator finds out why its User has disappeared.
    Add({kReasonAwaitingRestore,
         fmt::format(
             "The brokers refuse the missing User {}{}, so its applications cannot connect. Restore each "
             "User with its Secret. If a User is no longer needed, create it and delete it again.",
             names.front(), names.size() == 1 ? "" : fmt::format(" and {} more", names.size() - 1)),
         /*transient=*/true});
  }

  void AddOverdueNodes() {
    if (s_.overdue.empty() || IsStopRequested(s_)) return;
    if (Has(s_.dropped_out, s_.overdue.front())) {
      return Add(
          {kReasonBrokerUnreachable,
           fmt::format("Pod {0} has failed, and is not ready again yet. See `kubectl describe pod {0}`.",
                       PodNameOf(s_.overdue.front()))});
    }
    Add({kReasonPodFailing, fmt::format("Pod {0} has not been ready for more than {1} minutes. See "
                                        "`kubectl describe pod {0}` and `kubectl logs {0}`.",
                                        PodNameOf(s_.overdue.front()), kMaxStartMs / 60'000)});
  }

  const ClusterObservation& s_;
  const int64_t now_ms_;
  const ClusterSummary* const summary_;  // It is null if the cluster was not observed.
  Diagnosis& diagnosis_;
};

}  // namespace

Diagnosis Diagnose(const ClusterObservation& s, int64_t now_ms) {
  Diagnosis diagnosis{Summarize(s)};
  const ClusterSummary* summary = diagnosis.summary.get();
  diagnosis.catches_up = summary != nullptr && summary->health.under_replicated_partitions > 0 &&
                         !s.cluster->spec.paused && OnlyRestartedBrokersLag(s, now_ms);
  ProblemFinder(s, now_ms, &diagnosis).AddAll();
  return diagnosis;
}

std::string ReadyCountText(const ClusterObservation& s) {
  const int64_t brokers = s.brokers().empty() ? s.cluster->spec.brokers : std::ssize(s.brokers());
  std::string text = fmt::format("{} of {} brokers", s.ready_brokers(), brokers);
  if (s.controllers().empty()) return text;
  return text + fmt::format(" and {} of {} controllers",
                            std::ranges::count_if(s.controllers(), &PodState::ready), s.controllers().size());
}

}  // namespace dohle::reconcile
