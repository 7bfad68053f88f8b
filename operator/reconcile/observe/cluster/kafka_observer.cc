#include "operator/reconcile/observe/cluster/kafka_observer.h"

#include <algorithm>
#include <utility>

#include "lib/base/rule.h"
#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/with_timeout.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/controllers/backup/restore_driver.h"
#include "operator/reconcile/decide/membership/desired_objects.h"
#include "operator/reconcile/observe/state/node.h"

namespace dohle::reconcile {
namespace {

constexpr absl::Duration kRequestTimeout = absl::Seconds(3);
constexpr absl::Duration kPollTimeout = absl::Milliseconds(1500);
// Reconcile passes wait this long for an observation, and then continue without a topology. The time is
// enough for a request to a frozen broker to fail and for the quorum to elect a new leader.
constexpr absl::Duration kMaxDelay = absl::Seconds(20);
// An observation that no pass has taken within this time is discarded.
constexpr absl::Duration kMaxAge = absl::Seconds(10);

void MoveToFront(const std::string& broker, std::vector<KafkaAddress>* addresses) {
  std::stable_partition(addresses->begin(), addresses->end(),
                        [&](const KafkaAddress& address) { return address.bootstrap == broker; });
}

// Collects the responses of all brokers to KafkaControl::ConfirmQuorum().
struct QuorumSurvey {
  size_t pending = 0;
  Status failure = UnavailableError("no broker responds");
  std::shared_ptr<env::OneShot<StatusOr<KafkaAddress>>> result =
      std::make_shared<env::OneShot<StatusOr<KafkaAddress>>>();
};

env::Task<void> AskAboutQuorum(KafkaControl* kafka, KafkaAddress broker,
                               std::shared_ptr<QuorumSurvey> survey) {
  const Status confirmed = co_await kafka->ConfirmQuorum(broker);
  if (confirmed.ok()) survey->result->Set(broker);
  // If the brokers fail in different ways, keep the error that the quorum has no leader. It tells the user
  // more than the error that a broker does not respond.
  if (!confirmed.ok() && !IsNoQuorumLeader(survey->failure)) survey->failure = confirmed;
  if (--survey->pending == 0) survey->result->Set(survey->failure);
}

// Asks all `brokers` at once, and returns the first one that reaches a leader of the quorum.
env::Task<StatusOr<KafkaAddress>> FindWorkingBroker(KafkaControl* kafka, std::vector<KafkaAddress> brokers) {
  const auto survey = std::make_shared<QuorumSurvey>();
  survey->pending = brokers.size();
  for (const KafkaAddress& broker : brokers)
    env::Spawn(*env::Executor::Current(), AskAboutQuorum(kafka, broker, survey));
  std::optional<StatusOr<KafkaAddress>> found = co_await survey->result->WaitForever();
  co_return *std::move(found);
}

// Returns true if at least half of the voters have a Pod that is not ready.
bool LacksReadyVoters(const ClusterResource& cluster, const std::vector<PodState>& pods) {
  const std::vector<int32_t>& voters = cluster.status.last_known_voters;
  int64_t total = std::ssize(voters), unready = 0;
  for (const PodState& pod : pods) {
    if (voters.empty() ? !pod.controller : std::ranges::count(voters, pod.id.value()) == 0) continue;
    if (voters.empty()) ++total;
    if (!pod.ready) ++unready;
  }
  return unready > 0 && 2 * unready >= total;
}

bool IsReadyBroker(const PodState& pod) { return pod.ready && pod.role() == Role::kBroker; }

bool IsRecovering(const ClusterResource& cluster) {
  return cluster.status.quorum_recovery && !cluster.status.quorum_recovery->request.empty();
}

}  // namespace

KafkaObserver::KafkaObserver(Dependencies dependencies)
    : dependencies_(std::move(dependencies)), versions_(dependencies_.cluster.fetch_version) {}

std::optional<KafkaObservation> KafkaObserver::Take(std::shared_ptr<const ClusterResource> cluster,
                                                    std::shared_ptr<const ClientSecurity> security,
                                                    env::MonotonicTime pass_began) {
  const bool has_broker =
      std::ranges::any_of(LivePods(*cluster, dependencies_.live(cluster->meta.name)), IsReadyBroker);
  // When the first broker becomes ready, earlier observations are discarded, because they would report that
  // no broker answers.
  const bool first_broker = !std::exchange(has_ready_broker_, has_broker) && has_broker;
  if (first_broker || cluster->meta.generation != meta_.generation ||
      cluster->meta.annotations != meta_.annotations)
    ++version_;
  meta_ = cluster->meta;
  if (IsRecovering(*cluster)) voters_.clear();  // A recovery replaces the voters.
  if (result_ && (result_version_ != version_ || pass_began - result_->ended > kMaxAge)) result_.reset();
  if (!result_ && !observing_since_) {
    observing_since_ = Now();
    // An observation that needs no request, as in a new Cluster, has finished when this call returns.
    env::Spawn(dependencies_.context.executor,
               Observe(NewRequest(cluster, security), shared_from_this(), dependencies_.tasks.Take()));
  }
  std::optional<KafkaObservation> result = std::exchange(result_, std::nullopt);
  pass_waits_ = !result;
  const env::MonotonicTime began = observing_since_.value_or(Now());
  const bool stopping = IsQuorumStopping(*cluster);
  if (!stopping && (result || Now() - began < Stretched(kMaxDelay))) return result;

  KafkaObservation unknown = without_topology_;
  unknown.began = began;
  unknown.observe_status = stopping
                               ? UnavailableError("Pods that the metadata quorum needs have been deleted")
                               : absl::DeadlineExceededError("the brokers have not responded in time");
  return unknown;
}

KafkaObserver::Request KafkaObserver::NewRequest(
    std::shared_ptr<const ClusterResource> cluster,
    const std::shared_ptr<const ClientSecurity>& security) const {
  const LiveObjects live = dependencies_.live(cluster->meta.name);
  const InternalTlsState tls = ReadInternalTls(*cluster, live);
  Request request{cluster, LivePods(*cluster, live), {}, FailedPreconditionError("no broker is ready")};
  for (const PodState& pod : request.pods) {
    if (!IsReadyBroker(pod)) continue;
    StatusOr<KafkaAddress> address =
        ProbeAddress(*cluster, tls, pod, dependencies_.cluster.options.addressing, security);
    if (address.ok()) {
      request.addresses.push_back(*std::move(address));
    } else {
      request.no_address = address.status();
    }
  }
  MoveToFront(preferred_broker_, &request.addresses);
  return request;
}

env::Task<void> KafkaObserver::Observe(Request request, std::shared_ptr<KafkaObserver>,
                                       env::RunningTasks::Hold) {
  const ClusterResource& cluster = *request.cluster;
  const int64_t version = version_;
  KafkaObservation result;
  result.began = Now();
  result.earlier_pods = request.pods;
  co_await ObserveBrokers(request, &result);
  const Topology* topology = result.observed_topology();
  co_await transactions_.Update(&kafka(), &cluster, Stretched(kRequestTimeout), Now(), &result);
  result.tiered_topics = co_await tiered_topics_.Find(&kafka(), result.bootstrap, &cluster, topology);
  result.versions = co_await versions_.Get(request.pods);
  co_await ObserveQuorumReports(request, &result);
  if (cluster.restore_point) {
    result.restore_progress = co_await FetchRestoreProgress(&dependencies_.context, &cluster, request.pods,
                                                            &kafka(), result.bootstrap);
  }
  result.ended = Now();
  without_topology_.versions = result.versions;
  without_topology_.quorum_reports = result.quorum_reports;
  without_topology_.hanging_transactions = result.hanging_transactions;
  without_topology_.transactions_known = result.transactions_known;
  result_ = std::move(result);
  result_version_ = version;
  observing_since_.reset();
  if (std::exchange(pass_waits_, false)) dependencies_.request_pass();
}

env::Task<void> KafkaObserver::ObserveBrokers(const Request& request, KafkaObservation* result) {
  // The canary probe produces and consumes a test record. It normally runs before the topology is read, so
  // that the topology is as fresh as possible. However, the probe needs the quorum to create its topic. If
  // the quorum may be down, the probe therefore runs afterwards, so that it cannot delay the repairs.
  const bool canary_first = !addresses_.empty() && !poll_failed_ && !IsQuorumStopping(*request.cluster) &&
                            std::ssize(request.addresses) >= std::max(1, request.cluster->spec.brokers) &&
                            !LacksReadyVoters(*request.cluster, request.pods);
  if (canary_first) co_await dependencies_.rolls.RunCanaryIfDue(request.cluster, request.addresses.front());
  StatusOr<Topology> topology = co_await FindTopology(request, result);
  result->observe_status = topology.status();
  if (!topology.ok()) {
    addresses_.clear();
    co_return;
  }
  const KafkaAddress& address = result->bootstrap;
  preferred_broker_ = address.bootstrap;
  addresses_ = request.addresses;
  voters_ = topology->quorum.voters;
  serving_.clear();
  for (const BrokerInfo& broker : topology->brokers) {
    if (!broker.fenced) serving_.push_back(broker.id);
  }
  unreachable_voters_.Observe(Now().nanoseconds() / 1'000'000, &topology->quorum);
  if (!canary_first && !IsQuorumStopping(*request.cluster))
    co_await dependencies_.rolls.RunCanaryIfDue(request.cluster, address);
  result->topology = *std::move(topology);
  result->features = co_await kafka().DescribeFeatures(address);
  env::Task<StatusOr<std::vector<kafka::Loss>>> describe_losses = kafka().DescribeLosses(address);
  auto losses = co_await env::WithTimeout(Stretched(kRequestTimeout), std::move(describe_losses));
  result->topology.has_losses = std::nullopt;
  result->losses = std::nullopt;
  if (!losses.ok()) co_return;
  result->topology.has_losses = !std::ranges::all_of(*losses, &kafka::Loss::acknowledged);
  result->losses = DOHLE_RULE(show_losses) ? *std::move(losses) : std::vector<kafka::Loss>();
}

// Asks the preferred broker. If it does not respond soon, asks a broker that is known to work.
env::Task<StatusOr<Topology>> KafkaObserver::FindTopology(const Request& request, KafkaObservation* result) {
  if (request.addresses.empty()) co_return request.no_address;
  // If the Pods already show that the quorum lacks a majority, the other brokers are not asked. Their answers
  // would only confirm that, and waiting for them would delay the repair of the Pods.
  const bool lacks_voters =
      LacksReadyVoters(*request.cluster, request.pods) || IsQuorumStopping(*request.cluster);
  KafkaAddress address = request.addresses.front();
  StatusOr<Topology> topology = UnavailableError("no broker responds");
  if (!std::exchange(poll_failed_, false) || lacks_voters) {
    auto first_attempt = TimeTopology(address, shared_from_this(), dependencies_.tasks.Take());
    topology = co_await env::WithTimeout(Stretched(kRequestTimeout), std::move(first_attempt));
  }
  if (!topology.ok() && lacks_voters) {
    preferred_broker_ = request.addresses.back().bootstrap;
  } else if (!topology.ok()) {
    StatusOr<KafkaAddress> working = co_await FindWorkingBroker(&kafka(), request.addresses);
    result->election_overdue =
        IsNoQuorumLeader(working.status()) && absl::IsDeadlineExceeded(working.status());
    if (!working.ok()) co_return working.status();
    address = *std::move(working);
    preferred_broker_ = address.bootstrap;
    // A frozen broker has probably been fenced by now, and a client with fresh metadata avoids it.
    auto refresh = kafka().ServingBrokers(address);
    const auto refreshed = co_await env::WithTimeout(Stretched(kPollTimeout), std::move(refresh));
    refreshed.IgnoreError();
    topology = co_await TimeTopology(address, shared_from_this(), dependencies_.tasks.Take());
  }
  if (topology.ok()) result->bootstrap = std::move(address);
  co_return topology;
}

// Requests the topology, and records how long that took for Stretched(). The duration is recorded even if the
// caller has timed out. It is capped at the current timeout, so that one very slow response cannot inflate
// the later timeouts without limit.
env::Task<StatusOr<Topology>> KafkaObserver::TimeTopology(KafkaAddress address,
                                                          std::shared_ptr<KafkaObserver>,
                                                          env::RunningTasks::Hold) {
  const env::MonotonicTime began = Now();
  const absl::Duration limit = Stretched(kRequestTimeout);
  StatusOr<Topology> topology = co_await kafka().Observe(std::move(address));
  if (topology.ok()) topology_duration_ = std::min(Now() - began, limit);
  co_return topology;
}

// The nodes are asked only while the quorum has no known leader or is being recovered.
env::Task<void> KafkaObserver::ObserveQuorumReports(const Request& request, KafkaObservation* result) {
  const ClusterResource& cluster = *request.cluster;
  const bool has_leader = result->observe_status.ok() && result->topology.quorum.leader != kNoNode;
  const QuorumReportFetcher& fetch = dependencies_.cluster.fetch_reports;
  if (!fetch || cluster.spec.hibernated || (has_leader && !IsRecovering(cluster))) co_return;
  std::vector<env::Endpoint> endpoints;
  for (const PodState& pod : request.pods) {
    if (!pod.pod_ip.empty()) endpoints.push_back({pod.pod_ip, static_cast<uint16_t>(api::kMetricsPort)});
  }
  result->quorum_reports = co_await fetch(endpoints, dependencies_.context.AdmitPageOf(cluster.meta.name));
  // A timeout of the brokers does not prove that the quorum has no leader. The operator's own network may
  // have failed, or an election may have just ended. If a node reports that it is the leader, correct the
  // error.
  const auto leader = std::ranges::find(result->quorum_reports, true, &recovery::Report::leads);
  if (IsNoQuorumLeader(result->observe_status) && leader != result->quorum_reports.end()) {
    result->observe_status = UnavailableError(
        "node {} leads the metadata quorum, but no broker has confirmed that in time", leader->node);
  }
}

void KafkaObserver::PollBrokers() {
  if (addresses_.empty() || observing_since_ || std::exchange(polling_, true)) return;
  env::Spawn(dependencies_.context.executor, CompareBrokers(shared_from_this(), dependencies_.tasks.Take()));
}

env::Task<void> KafkaObserver::CompareBrokers(std::shared_ptr<KafkaObserver>, env::RunningTasks::Hold) {
  std::vector<KafkaAddress> addresses = addresses_;
  MoveToFront(preferred_broker_, &addresses);
  if (addresses.size() > 2) addresses.resize(2);  // Two brokers suffice to get past a frozen one.
  StatusOr<std::vector<NodeId>> serving = serving_;
  for (const KafkaAddress& address : addresses) {
    auto poll = kafka().ServingBrokers(address);
    serving = co_await env::WithTimeout(Stretched(kPollTimeout), std::move(poll));
    if (!serving.ok()) continue;
    preferred_broker_ = address.bootstrap;
    break;
  }
  polling_ = false;
  if (absl::IsUnimplemented(serving.status()) || absl::IsCancelled(serving.status())) co_return;
  poll_failed_ = !serving.ok();
  if (poll_failed_ || *serving != serving_) dependencies_.request_pass();
}

bool KafkaObserver::IsQuorumStopping(const ClusterResource& cluster) const {
  if (voters_.empty()) return false;
  const Nodes nodes = ObserveNodes(cluster, dependencies_.live(cluster.meta.name));
  const auto stays = [&](const QuorumVoter& voter) {
    const Node& node = nodes[voter.id.value()];
    // A voter without claims may run outside this Cluster.
    if (!node.pod.exists()) return node.claims.empty();
    // A Pod whose deletion is overdue may run forever, so it must not block the operator.
    if (node.pod.deleting) return dependencies_.context.env.clock.WallTimeMs() > node.pod.deletion_time_ms;
    return !dependencies_.expected.DeletionPending(k8s::kPods, {node.pod.ns, node.pod.name});
  };
  return std::cmp_less(std::ranges::count_if(voters_, stays), Majority(voters_.size()));
}

}  // namespace dohle::reconcile
