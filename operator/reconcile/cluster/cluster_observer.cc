#include "operator/reconcile/cluster/cluster_observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/with_timeout.h"
#include "operator/reconcile/adoption/volume_identity.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/kafka/topology_queries.h"
#include "operator/reconcile/membership/desired_objects.h"
#include "operator/reconcile/membership/membership.h"
#include "operator/reconcile/membership/node_racks.h"
#include "operator/reconcile/state/node.h"
#include "operator/reconcile/volumes/unbound_claims.h"

namespace dohle::reconcile {
namespace {

constexpr absl::Duration kObserveTimeoutWithMissingNodes = absl::Seconds(3);
constexpr absl::Duration kBrokerListTimeout = absl::Milliseconds(1500);
// An observation within this time shows that the cluster is not overloaded. Such a delay would stretch no timeout.
constexpr absl::Duration kFastObservation = absl::Milliseconds(500);
// An observation that has timed out continues, and it connects to every broker. Further ones would only slow it down.
constexpr size_t kMaxAbandonedObservations = 3;
constexpr absl::Duration kTransactionSearchInterval = absl::Seconds(10);
// A search fails whenever a leader or a coordinator moves, so the previous result stays valid for this many failures.
constexpr int kMaxFailedTransactionSearches = 5;

bool HasRespondingLeader(const Topology& topology, const PartitionInfo& partition) {
  const BrokerInfo* leader = FindBroker(topology, partition.leader);
  return leader != nullptr && !leader->fenced && !leader->silent;
}

std::vector<kafka::client::PartitionWithLeader> ServedPartitions(const Topology& topology) {
  std::vector<kafka::client::PartitionWithLeader> partitions;
  for (const PartitionInfo& partition : topology.partitions) {
    if (HasRespondingLeader(topology, partition))
      partitions.push_back({topology.topics[partition.topic].name, partition.index, partition.leader});
  }
  return partitions;
}

// Returns true if `name` exists, but ServedPartitions() leaves it out.
bool IsUnsearched(const Topology& topology, const TopicPartition& name) {
  return std::ranges::any_of(topology.partitions, [&](const PartitionInfo& partition) {
    return partition.index == name.partition.value() && topology.topics[partition.topic].name == name.topic &&
           !HasRespondingLeader(topology, partition);
  });
}

std::string ProcessOf(const PodState& pod) { return absl::StrCat(pod.uid, "/", pod.restarts); }

// Returns true if the stored status shows the broker of `pod` as ready, and its kubelet has not contradicted that.
bool WasReportedReady(const ClusterResource& cluster, const PodState& pod) {
  return (pod.ready || pod.kubelet_silent) &&
         std::ranges::any_of(cluster.status.brokers, [&](const api::BrokerStatus& broker) {
           return broker.id == pod.id.value() && broker.ready == api::Observed(true);
         });
}

void PreferResponder(const std::string& responder, std::vector<KafkaAddress>* addresses) {
  std::stable_partition(addresses->begin(), addresses->end(),
                        [&](const KafkaAddress& address) { return address.bootstrap == responder; });
}

bool IsUnanswered(const Status& status) {
  return (absl::IsDeadlineExceeded(status) || absl::IsUnavailable(status)) && !IsNoQuorumLeader(status);
}

Status VotersDeletedError() {
  return UnavailableError("Pods that the metadata quorum needs have been deleted");
}

absl::Duration Stretched(const Patience& patience, absl::Duration timeout) {
  return patience.Stretch(timeout, env::Executor::Current()->clock().Now().since_origin());
}

// Runs `request`, and records its delay if it succeeds, even if the caller has stopped waiting after `timeout`.
template <typename T>
env::Task<StatusOr<T>> RecordDelay(env::Task<StatusOr<T>> request, std::shared_ptr<Patience> patience,
                                   absl::Duration timeout) {
  const env::Clock& clock = env::Executor::Current()->clock();
  const env::MonotonicTime began = clock.Now();
  StatusOr<T> result = co_await std::move(request);
  if (result.ok()) patience->Record(std::min(clock.Now() - began, timeout), clock.Now().since_origin());
  co_return result;
}

// Calls KafkaControl::ServingBrokers() with a short timeout.
env::Task<StatusOr<std::vector<NodeId>>> PollBrokers(KafkaControl* kafka, KafkaAddress address,
                                                     std::shared_ptr<Patience> patience) {
  const absl::Duration timeout = Stretched(*patience, kBrokerListTimeout);
  auto request = RecordDelay(kafka->ServingBrokers(std::move(address)), patience, timeout);
  co_return co_await env::WithTimeout(timeout, std::move(request));
}

// Polls the first few `addresses`. Returns the index of one whose client now knows the serving brokers, or otherwise 0.
env::Task<size_t> FindRefreshedClient(KafkaControl* kafka, std::vector<KafkaAddress> addresses,
                                      std::shared_ptr<Patience> patience) {
  for (size_t i = 0; i < std::min(addresses.size(), kMaxAbandonedObservations); ++i) {
    const auto serving = co_await PollBrokers(kafka, addresses[i], patience);
    if (serving.ok()) co_return i;
  }
  co_return 0;
}

// Collects the responses of all brokers to KafkaControl::ConfirmQuorum().
struct QuorumSurvey {
  size_t pending = 0;
  Status doubt = UnavailableError("no broker responds");
  // It is OK if a broker reaches a leader, and NoQuorumLeaderError() if some brokers respond but none reaches one.
  std::shared_ptr<env::OneShot<Status>> verdict = std::make_shared<env::OneShot<Status>>();
};

env::Task<void> AskAboutQuorum(KafkaControl* kafka, KafkaAddress broker,
                               std::shared_ptr<QuorumSurvey> survey) {
  const Status confirmed = co_await kafka->ConfirmQuorum(std::move(broker));
  if (IsNoQuorumLeader(confirmed) && !IsNoQuorumLeader(survey->doubt)) survey->doubt = confirmed;
  if (confirmed.ok()) survey->verdict->Set(OkStatus());
  if (--survey->pending == 0) survey->verdict->Set(survey->doubt);
}

// Asks all `brokers` at once, and does not wait for their responses.
std::shared_ptr<QuorumSurvey> StartSurvey(KafkaControl* kafka, const std::vector<KafkaAddress>& brokers) {
  DOHLE_CHECK(!brokers.empty());
  auto survey = std::make_shared<QuorumSurvey>();
  survey->pending = brokers.size();
  for (const KafkaAddress& broker : brokers)
    env::Spawn(*env::Executor::Current(), AskAboutQuorum(kafka, broker, survey));
  return survey;
}

// Returns true if the Cluster has dedicated controllers, and at most half of them are ready.
bool LacksControllerMajority(const ClusterResource& cluster, const LiveObjects& live) {
  const std::vector<PodState> pods = NodePods(ComputeMembership(cluster, live, nullptr));
  const std::span<const PodState> controllers = WithRole(pods, Role::kController);
  const auto ready = std::ranges::count(controllers, true, &PodState::ready);
  return !controllers.empty() && 2 * ready <= std::ssize(controllers);
}

bool IsRecovering(const ClusterResource& cluster) {
  return cluster.status.quorum_recovery && !cluster.status.quorum_recovery->request.empty();
}

// Returns the HTTP addresses of `pods` if their reports about the quorum are needed, and otherwise none.
std::vector<env::Endpoint> ReportEndpoints(const ClusterObservation& observation,
                                           const std::vector<PodState>& pods) {
  const ClusterResource& cluster = *observation.cluster;
  const Topology* topology = observation.observed_topology();
  const bool has_leader = topology != nullptr && topology->quorum.leader != kNoNode;
  std::vector<env::Endpoint> endpoints;
  if (cluster.spec.hibernated || (has_leader && !IsRecovering(cluster))) return endpoints;
  for (const PodState& pod : pods) {
    if (!pod.pod_ip.empty()) endpoints.push_back({pod.pod_ip, static_cast<uint16_t>(api::kMetricsPort)});
  }
  return endpoints;
}

}  // namespace

ClusterObserver::ClusterObserver(const ControllerContext& context, const ClusterDependencies& dependencies,
                                 RollMonitor& rolls, const Expectations& expected, LiveLookup live)
    : context_(context),
      dependencies_(dependencies),
      rolls_(rolls),
      expected_(expected),
      live_(std::move(live)),
      versions_(dependencies.fetch_version) {}

env::Task<ClusterSnapshot> ClusterObserver::Observe(std::shared_ptr<const ClusterResource> cluster,
                                                    std::shared_ptr<const ClientSecurity> security) {
  const k8s::ObjectName& name = cluster->meta.name;
  ClusterSnapshot observed;
  ClusterObservation& observation = observed.observation;
  observation.cluster = cluster.get();
  const std::vector<PodState> pods = LiveBrokerPods(*cluster, live_(name));
  co_await ObserveKafka(cluster, pods, security, &observation);
  co_await ObserveTransactions(&observation);
  const std::vector<PodState> with_version = LivePods(*cluster, live_(name));
  const std::vector<std::string> versions = co_await versions_.Get(name, with_version);
  for (size_t i = 0; i < with_version.size(); ++i) observation.versions[with_version[i].id] = versions[i];
  if (observation.observe_status.ok() && dependencies_.samples) {
    histories_[name].traffic.Update(dependencies_.samples(ToString(name)), context_.env.clock.Now(), pods,
                                    &observation.topology);
  }
  // An expired sample counts too, because its age does not show that a repair has finished.
  if (const SampleRef latest = dependencies_.samples ? dependencies_.samples(ToString(name)) : nullptr) {
    RepairTracker::Findings repairs = histories_[name].repairs.Update(*latest, pods);
    observation.awaiting_repair = std::move(repairs.damaged);
    observation.without_metrics = std::move(repairs.unknown);
  }
  co_await ObserveObjectStorage(pods, &observation);
  if (dependencies_.options.addressing == resources::Addressing::kDns) {
    const LiveObjects before = live_(name);
    observation.racks = co_await FindRacks(&context_.client, cluster, before);
    if (MayHaveRoutes(*cluster)) observed.routes = co_await ListRoutes(&context_.client, name);
  }
  const std::vector<env::Endpoint> reporters = ReportEndpoints(observation, with_version);
  if (dependencies_.fetch_reports)
    observed.quorum_reports = co_await dependencies_.fetch_reports(reporters, context_.AdmitPageOf(name));
  // The requests to the brokers also time out if only the operator's network fails, or if the election has just ended.
  const auto leader = std::ranges::find(observed.quorum_reports, true, &recovery::Report::leads);
  if (IsNoQuorumLeader(observation.observe_status) && leader != observed.quorum_reports.end())
    observation.observe_status = UnavailableError(
        "node {} leads the metadata quorum, but no broker has confirmed that in time", leader->node);
  const Nodes for_nodes = ObserveNodes(*cluster, live_(name));
  const NodeStates node_states =
      co_await FindNodeStates(&context_.client, for_nodes, context_.env.clock.WallTimeMs());
  observation.topology.keeps_racks = !cluster->spec.zones.empty();
  observed.storage = co_await ObserveStorageIfNeeded(&observation);
  observed.storage.fits_every_zone = dependencies_.options.addressing != resources::Addressing::kDns;
  if (dependencies_.options.addressing == resources::Addressing::kDns) {
    env::Task<Spreading> search =
        histories_[name].spreading.Find(&context_.client, cluster.get(), live_(name),
                                        observation.observed_topology(), context_.env.clock.Now());
    observation.spreading = co_await std::move(search);
  }

  // Read the objects after all requests, so that the plan is based on the latest state.
  observed.live = live_(name);
  DropStaleObservers(*cluster, observed.live, context_.env.clock.WallTimeMs(), &observation.topology.quorum);
  observation.membership =
      ComputeMembership(*cluster, observed.live, observation.observed_topology(), &observed.storage);
  LearnClusterId(context_.env.clock.WallTimeMs(), &observation.membership);
  observation.membership.internal_tls = PlanInternalTls(ReadInternalTls(*cluster, observed.live));
  node_states.AddTo(&observation.membership.nodes);
  observation.pods = NodePods(observation.membership);
  observation.listeners =
      ListenerAddresses(*cluster, observed.live, dependencies_.options, observation.membership.internal_tls);
  observation.local_mode = dependencies_.options.addressing != resources::Addressing::kDns;
  FindDroppedBrokers(pods, &observation);
  if (observed.routes) {
    for (const RoutesOfKind* kind : observed.routes->kinds())
      observed.live[kind->resource.plural] = kind->routes;
    observation.routes_condition = RoutesConditionOf(*cluster, observation.membership, *observed.routes);
    histories_[name].had_routes = observation.routes_condition.has_value();
  }
  observation.node_states = node_states.by_name;
  if (dependencies_.suspended_users) observation.suspended_users = dependencies_.suspended_users(name);
  co_return observed;
}

env::Task<void> ClusterObserver::ObserveObjectStorage(std::vector<PodState> brokers,
                                                      ClusterObservation* observation) {
  const ClusterResource& cluster = *observation->cluster;
  const k8s::ObjectName& name = cluster.meta.name;
  const env::MonotonicTime now = context_.env.clock.Now();
  const SampleRef sample = dependencies_.samples ? dependencies_.samples(ToString(name)) : nullptr;
  ObjectStorageFacts facts{TieringReportsOf(cluster.spec, sample, now, brokers)};
  DiscountUploadedBytes(facts.reports, &observation->topology);
  const Topology* topology = observation->observed_topology();
  ObjectStorageObserver& observer = histories_[name].object_storage;
  facts.secrets = co_await observer.CheckSecrets(&context_.client, &cluster, now);
  facts.tiered_topics =
      co_await observer.FindTieredTopics(&dependencies_.kafka, observation->bootstrap, &cluster, topology);
  observation->object_storage =
      ReportObjectStorage(cluster, dependencies_.options, live_(name), topology, facts);
}

env::Task<StorageState> ClusterObserver::ObserveStorageIfNeeded(const ClusterObservation* observation) {
  const ClusterResource& cluster = *observation->cluster;
  const Membership membership =
      ComputeMembership(cluster, live_(cluster.meta.name), observation->observed_topology());
  // Deleting the claims and the Cluster is the way to start empty, but it may also have been an accident.
  const bool starts_empty = !membership.quorum.formed && membership.nodes.AllClaims().empty();
  if (starts_empty && cluster.errors.empty() && !cluster.spec.paused) {
    const std::vector<std::string> left = co_await FindVolumesOfPredecessor(&context_.client, &cluster);
    if (!left.empty()) {
      context_.events.Warning(
          k8s::kClusters, cluster.meta, "DataLeftBehind", "StartCluster",
          fmt::format("The Cluster starts without the data of its deleted predecessor, which is retained in "
                      "PersistentVolume {}{}. To use that data instead, delete this Cluster and its claims "
                      "before clients write to it, and follow \"Apply a Cluster over retained volumes\" in "
                      "docs/how-to/restore.md.",
                      left.front(), left.size() == 1 ? "" : fmt::format(" and {} more", left.size() - 1)));
    }
  }
  bool& may_retain = histories_[cluster.meta.name].may_retain_volumes;
  if (!may_retain && !HasUnsettledClaim(cluster, membership.members, membership.nodes))
    co_return StorageState();
  StorageState storage = co_await ObserveStorage(&context_.client, &cluster, &membership.nodes);
  may_retain = !storage.observed || !storage.retained.empty();
  co_return storage;
}

bool ClusterObserver::MayHaveRoutes(const ClusterResource& cluster) {
  if (!cluster.errors.empty()) return false;
  return HasGatewayListener(cluster.spec) || histories_[cluster.meta.name].had_routes ||
         api::FindCondition(cluster.status.conditions, kRoutesReadyCondition) != nullptr;
}

env::Task<void> ClusterObserver::ObserveKafka(std::shared_ptr<const ClusterResource> cluster,
                                              std::vector<PodState> pods,
                                              std::shared_ptr<const ClientSecurity> security,
                                              ClusterObservation* observation) {
  observation->observe_status = FailedPreconditionError("no broker is ready");
  const InternalTlsState tls = ReadInternalTls(*cluster, live_(cluster->meta.name));
  std::vector<KafkaAddress> addresses;
  for (const PodState& pod : pods) {
    if (!pod.ready) continue;
    StatusOr<KafkaAddress> address =
        ProbeAddress(*cluster, tls, pod, dependencies_.options.addressing, security);
    if (address.ok()) {
      addresses.push_back(*std::move(address));
    } else {
      observation->observe_status = address.status();
    }
  }
  // Without a quorum, the brokers do not respond, and a missing broker may be the only controller. Use a
  // short timeout, so that the missing Pod is recreated soon.
  const bool quorum_in_doubt =
      LacksControllerMajority(*cluster, live_(cluster->meta.name)) || IsQuorumStopping(*cluster);
  const bool all_brokers_ready = std::ssize(addresses) >= cluster->spec.brokers;
  History& history = histories_[cluster->meta.name];
  const bool unresponsive = std::exchange(history.unresponsive, false);
  // A broker may have frozen just now, and would delay the status until its requests time out. An apparently
  // healthy cluster therefore gets unlimited time only after each address has failed. It gets two such attempts
  // with one client, because a client avoids a frozen broker only after a request to it has timed out.
  const bool looks_healthy = all_brokers_ready && !quorum_in_doubt;
  const size_t attempts = addresses.size() + (looks_healthy && !addresses.empty() ? 2 : 0);
  // The canary runs first, so that the observed state of the replicas is as fresh as possible. It needs the quorum to
  // create its topic, however, and that wait must not delay the repairs of a cluster that may have none.
  const bool canary_first = looks_healthy && !history.addresses.empty();
  history.addresses.clear();
  history.interrupted = false;
  if (IsRecovering(*cluster)) history.voters.clear();  // A recovery replaces the voters.
  PreferResponder(history.last_responder, &addresses);
  size_t abandoned = 0, last_resort = 0;
  bool quorum_confirmed = false;
  for (size_t attempt = 0; attempt < attempts && !history.interrupted; ++attempt) {
    if (attempt < addresses.size() && abandoned >= kMaxAbandonedObservations) {
      if (abandoned > kMaxAbandonedObservations) continue;
      // The first brokers may have failed together, so one further broker that answers a cheap request gets a try.
      const auto serving =
          co_await PollBrokers(&dependencies_.kafka, addresses[attempt], history.broker_lists);
      if (IsUnanswered(serving.status())) continue;
      last_resort = attempt;
    }
    // A frozen broker has probably been fenced by now. A client with fresh metadata then avoids that broker.
    if (attempt == addresses.size() && quorum_confirmed && last_resort == 0)
      last_resort = co_await FindRefreshedClient(&dependencies_.kafka, addresses, history.broker_lists);
    const KafkaAddress& address = addresses[attempt < addresses.size() ? attempt : last_resort];
    absl::Duration timeout = kObserveTimeoutWithMissingNodes;
    if (looks_healthy && !unresponsive && attempt == 0) timeout += 2 * history.duration;
    const absl::Duration patience = Stretched(*history.observations, kObserveTimeoutWithMissingNodes);
    timeout = std::max(timeout, patience);
    if (attempt >= addresses.size()) {
      if (IsNoQuorumLeader(observation->observe_status)) break;
      timeout = absl::InfiniteDuration();
    }
    if (canary_first && attempt == 0) co_await rolls_.RunCanaryIfDue(cluster, address);
    if (history.interrupted) break;
    const env::MonotonicTime start = context_.env.clock.Now();
    // Frozen voters still look ready. Without a survey, the timeouts of all attempts would add up. A leader resigns
    // only a few seconds after it has lost its majority, so the second attempt repeats a survey that found a leader.
    const bool may_survey = looks_healthy && (attempt == 0 || (attempt == 1 && quorum_confirmed));
    // After a failed poll, the survey runs during the observation, which will probably time out too.
    auto survey = may_survey && unresponsive ? StartSurvey(&dependencies_.kafka, addresses) : nullptr;
    env::Task<StatusOr<Topology>> observe_task =
        RecordDelay(dependencies_.kafka.Observe(address), history.observations, patience);
    const auto response = std::make_shared<env::OneShot<StatusOr<Topology>>>();
    history.awaited_topology = response;
    StatusOr<Topology> topology = co_await env::WithTimeout(timeout, std::move(observe_task), response);
    if (absl::IsDeadlineExceeded(topology.status())) ++abandoned;
    // A broker that has no quorum leader explains more than another broker that does not respond.
    if (topology.ok() || !IsNoQuorumLeader(observation->observe_status))
      observation->observe_status = topology.status();
    // Every other broker would time out too.
    if (!topology.ok() && (quorum_in_doubt || history.interrupted)) break;
    if (may_survey && IsUnanswered(topology.status())) {
      if (survey == nullptr) survey = StartSurvey(&dependencies_.kafka, addresses);
      history.awaited_survey = survey->verdict;
      const std::optional<Status> verdict = co_await survey->verdict->WaitFor(absl::InfiniteDuration());
      quorum_confirmed = verdict->ok();
      if (IsNoQuorumLeader(*verdict)) {
        observation->observe_status = *verdict;
        observation->election_overdue = absl::IsDeadlineExceeded(*verdict);
        break;
      }
    }
    if (!topology.ok()) continue;
    history.duration = context_.env.clock.Now() - start;
    // The recorded delays came from the wait for a quorum, because an overloaded cluster would still be slow.
    // The objects are replaced, so that the abandoned requests cannot record that wait later.
    if (history.duration <= kFastObservation && std::exchange(history.quorum_was_lost, false)) {
      history.observations = std::make_shared<Patience>();
      history.broker_lists = std::make_shared<Patience>();
    }
    history.voters = topology->quorum.voters;
    if ((!canary_first || attempt > 0) && !LosesMajority(*cluster, history.voters))
      co_await rolls_.RunCanaryIfDue(cluster, address);
    observation->topology = *std::move(topology);
    history.unreachable_voters.Observe(context_.env.clock.Now().nanoseconds() / 1'000'000,
                                       &observation->topology.quorum);
    observation->bootstrap = address;
    history.last_responder = address.bootstrap;
    history.addresses = addresses;
    history.serving.clear();
    for (const BrokerInfo& broker : observation->topology.brokers) {
      if (!broker.fenced) history.serving.push_back(broker.id);
    }
    observation->features = co_await dependencies_.kafka.DescribeFeatures(address);
    env::Task<StatusOr<std::vector<kafka::Loss>>> losses_task = dependencies_.kafka.DescribeLosses(address);
    auto losses = co_await env::WithTimeout(patience, std::move(losses_task));
    observation->topology.has_losses = std::nullopt;
    if (losses.ok())
      observation->topology.has_losses = !std::ranges::all_of(*losses, &kafka::Loss::acknowledged);
    if (losses.ok() && !DOHLE_RULE(show_losses)) losses->clear();
    observation->losses = losses.ok() ? std::optional(*std::move(losses)) : std::nullopt;
    break;
  }
  if (IsNoQuorumLeader(observation->observe_status)) history.quorum_was_lost = true;
  if (history.addresses.empty() && history.interrupted) observation->observe_status = VotersDeletedError();
}

bool ClusterObserver::IsQuorumStopping(const ClusterResource& cluster) const {
  const auto history = histories_.find(cluster.meta.name);
  return history != histories_.end() && !history->second.addresses.empty() &&
         LosesMajority(cluster, history->second.voters);
}

void ClusterObserver::OnPodDeleted(const ClusterResource& cluster) {
  const auto found = histories_.find(cluster.meta.name);
  if (found == histories_.end() || !LosesMajority(cluster, found->second.voters)) return;
  History& history = found->second;
  history.interrupted = true;
  if (const auto topology = history.awaited_topology.lock()) topology->Set(VotersDeletedError());
  if (const auto survey = history.awaited_survey.lock()) survey->Set(VotersDeletedError());
}

bool ClusterObserver::LosesMajority(const ClusterResource& cluster,
                                    const std::vector<QuorumVoter>& voters) const {
  if (voters.empty()) return false;
  const Nodes nodes = ObserveNodes(cluster, live_(cluster.meta.name));
  const auto stays = [&](const QuorumVoter& voter) {
    const Node& node = nodes[voter.id.value()];
    // A voter without claims may run outside this Cluster.
    if (!node.pod.exists()) return node.claims.empty();
    // A Pod whose deletion is overdue may run forever, so it must not block the operator.
    if (node.pod.deleting) return context_.env.clock.WallTimeMs() > node.pod.deletion_time_ms;
    return !expected_.DeletionPending(k8s::kPods, {node.pod.ns, node.pod.name});
  };
  return std::cmp_less(std::ranges::count_if(voters, stays), Majority(voters.size()));
}

env::Task<void> ClusterObserver::ObserveTransactions(ClusterObservation* observation) {
  History& history = histories_[observation->cluster->meta.name];
  const env::MonotonicTime now = context_.env.clock.Now();
  // An earlier operator has found one, so only a successful search can show that it has ended.
  if (history.next_transaction_search == env::MonotonicTime() &&
      api::FindCondition(observation->cluster->status.conditions, kTransactionHangingCondition) != nullptr)
    history.failed_transaction_searches = kMaxFailedTransactionSearches + 1;
  const bool due = now >= history.next_transaction_search || !history.hanging_transactions.empty();
  if (due && observation->observe_status.ok()) {
    history.next_transaction_search = now + kTransactionSearchInterval;
    auto search = dependencies_.kafka.FindHangingTransactions(observation->bootstrap,
                                                              ServedPartitions(observation->topology));
    const absl::Duration timeout = kObserveTimeoutWithMissingNodes + 2 * history.duration;
    const auto found = co_await env::WithTimeout(timeout, std::move(search));
    history.failed_transaction_searches = found.ok() ? 0 : history.failed_transaction_searches + 1;
    if (found.ok()) {
      // Only a search of its own partition can show that a transaction has ended.
      std::vector<kafka::health::HangingTransaction>& known = history.hanging_transactions;
      std::erase_if(known,
                    [&](const auto& each) { return !IsUnsearched(observation->topology, each.partition); });
      known.insert(known.end(), found->begin(), found->end());
    }
  }
  observation->hanging_transactions = history.hanging_transactions;
  observation->transactions_known = history.failed_transaction_searches <= kMaxFailedTransactionSearches;
}

void ClusterObserver::FindDroppedBrokers(const std::vector<PodState>& before,
                                         ClusterObservation* observation) {
  const Topology* topology = observation->observed_topology();
  History& history = histories_[observation->cluster->meta.name];
  std::map<NodeId, std::string>& served = history.served;
  // A broker may have failed together with the previous operator, whose status shows that it has served.
  for (const PodState& pod : before) {
    if (!history.pods_observed && WasReportedReady(*observation->cluster, pod))
      served[pod.id] = ProcessOf(pod);
  }
  history.pods_observed = true;
  if (topology == nullptr) return;
  for (const PodState& pod : before) {
    if (pod.started && IsServing(*topology, pod.id)) served[pod.id] = ProcessOf(pod);
  }
  for (const PodState& pod : observation->brokers()) {
    if (pod.started && !pod.deleting && !IsServing(*topology, pod.id) && served[pod.id] == ProcessOf(pod))
      observation->dropped_out.push_back(pod.id);
  }
}

env::Task<bool> ClusterObserver::HaveBrokersChanged(k8s::ObjectName cluster) {
  auto history = histories_.find(cluster);
  if (history == histories_.end() || history->second.addresses.empty()) co_return false;
  std::vector<KafkaAddress> addresses = history->second.addresses;
  PreferResponder(history->second.last_responder, &addresses);
  // Two brokers suffice to get past a frozen one.
  if (addresses.size() > 2) addresses.resize(2);
  for (const KafkaAddress& address : addresses) {
    const auto serving = co_await PollBrokers(&dependencies_.kafka, address, history->second.broker_lists);
    history = histories_.find(cluster);
    if (history == histories_.end() || absl::IsUnimplemented(serving.status()) ||
        absl::IsCancelled(serving.status()))
      co_return false;
    history->second.unresponsive = !serving.ok();
    if (!serving.ok()) continue;
    history->second.last_responder = address.bootstrap;
    co_return *serving != history->second.serving;
  }
  co_return true;
}

void ClusterObserver::Forget(const k8s::ObjectName& cluster) {
  versions_.Forget(cluster);
  histories_.erase(cluster);
}

}  // namespace dohle::reconcile
