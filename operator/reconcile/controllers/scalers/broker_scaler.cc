#include "operator/reconcile/controllers/scalers/broker_scaler.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/log.h"
#include "operator/api/encode.h"
#include "operator/api/quantity.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/kafka/kafka_admin_control.h"
#include "operator/reconcile/common/kafka/topology_queries.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/controllers/scalers/broker_forecast.h"
#include "operator/reconcile/controllers/scalers/broker_inputs.h"
#include "operator/reconcile/decide/balancing/broker_traffic.h"
#include "operator/reconcile/observe/state/node.h"
#include "operator/reconcile/observe/state/records_lost.h"

namespace dohle::reconcile::autoscaling {
namespace {

constexpr int64_t kDiskRefreshIntervalMs = 30'000;
constexpr int64_t kMaxDiskAgeMs = 3 * kDiskRefreshIntervalMs;
// The figures in the status change with every observation, so the autoscaler waits for these times between
// two writes. The first applies if the reason has changed, the second if the needed number of brokers has
// changed, and the third if only the figures in the message have changed.
constexpr int64_t kNewReasonIntervalMs = 10'000, kNewNeedIntervalMs = 30'000, kNewFiguresIntervalMs = 300'000;
constexpr int64_t kRetryMs = 60'000;
// In a dry run, a recommendation is replaced by a lower one only after this time.
constexpr int64_t kRecommendationHoldMs = 600'000;

// Returns the number of CPUs of a broker with the given core/v1 ResourceRequirements. The result is the limit
// if it is set, otherwise the request, and otherwise 1.
double CoresOf(const api::RawJson& resources) {
  const k8s::Json json = k8s::ReadJson(resources);
  for (const char* path : {"limits.cpu", "requests.cpu"}) {
    const k8s::Json* cpu = k8s::Find(json, path);
    if (cpu == nullptr) continue;
    const auto millicores = api::ParseMilliQuantity(cpu->is_string() ? cpu->get<std::string>() : cpu->dump());
    if (millicores > 0) return static_cast<double>(*millicores) / 1000;
  }
  return 1;
}

// Returns true while the Cluster is still adapting to its spec: brokers are starting or leaving, or the
// balancer is spreading the load over them.
bool IsMoving(const ClusterResource& cluster) {
  const api::ClusterStatus& status = cluster.status;
  const api::Condition* balanced = api::FindCondition(status.conditions, kBalancedCondition);
  if (balanced == nullptr) return false;
  if (status.observed_generation != cluster.meta.generation || status.replicas != cluster.spec.brokers)
    return true;
  if (balanced->reason == kReasonNotObserved) return cluster.spec.balance.mode != api::BalanceMode::kDisabled;
  return balanced->reason != kReasonUpToDate && balanced->reason != kReasonStepBlocked;
}

// The balancer moves no load while a broker is down, so a new broker would stay idle.
std::string ScaleOutBlocker(const Topology& topology) {
  for (const BrokerInfo& broker : topology.brokers) {
    if (broker.fenced && ReplicasOn(topology, broker.id) > 0)
      return fmt::format("broker {} is down, and replicas move only while all brokers serve",
                         broker.id.value());
  }
  return "";
}

std::vector<TrafficSample> PartitionTraffic(const SampleWindow& window) {
  std::vector<TrafficSample> traffic;
  for (const BrokerInterval& broker : window.brokers()) AddPartitionRates(broker, &traffic);
  return traffic;
}

}  // namespace

std::string ScaleInBlocker(const ClusterResource& cluster) {
  const api::ClusterStatus& status = cluster.status;
  if (status.observed_generation != cluster.meta.generation) return "the Cluster's spec has just changed";
  const int64_t* ready = status.ready_replicas.get();
  if (ready == nullptr) return "the number of ready brokers is unknown";
  if (*ready < cluster.spec.brokers)
    return fmt::format("only {} of {} brokers are ready", *ready, cluster.spec.brokers);
  const int64_t* offline = status.offline_partitions.get();
  const int64_t* lagging = status.under_replicated_partitions.get();
  if (offline == nullptr || lagging == nullptr) return "the state of the partitions is unknown";
  if (*offline > 0) {
    return fmt::format("the cluster has {} without a leader", CountText(*offline, "partition"));
  }
  if (*lagging > 0) {
    return fmt::format("the cluster has {}", CountText(*lagging, "under-replicated partition"));
  }
  if (!IsReadyApartFromLosses(status))
    return fmt::format("the Cluster's phase is {}", api::PhaseName(status.phase));
  return "";
}

env::Task<void> BrokerScaler::Run(env::StopSignal* stop) {
  while (!stop->stopped()) {
    // The loop below suspends, and the cache may change during a suspension.
    const auto evaluated = dependencies_.clusters.all();
    std::erase_if(clusters_, [this](const auto& entry) {
      return !entry.second.busy && dependencies_.clusters.Get(entry.first) == nullptr;
    });
    for (const auto& [name, cluster] : evaluated) {
      const auto known = clusters_.find(name);
      if (known != clusters_.end() && known->second.busy) continue;
      if (!cluster->spec.autoscaling) {
        const bool has_stale_status = cluster->autoscaling.has_value() && dependencies_.is_leader();
        if (has_stale_status) co_await WriteStatus(cluster, std::nullopt);
        clusters_.erase(name);
      } else if (!cluster->spec.paused && !cluster->meta.deleting() && cluster->errors.empty() &&
                 !cluster->brokers_omitted) {
        ClusterOf(*cluster).busy = true;
        // Each cluster has its own task, so that an unresponsive one does not delay the others.
        env::Spawn(dependencies_.executor, Evaluate(cluster));
      } else if (known != clusters_.end()) {
        known->second.report = ScalerReport();
      }
      if (stop->stopped()) co_return;
    }
    co_await stop->SleepFor(kBrokerEvaluationInterval);
  }
}

ScalerReports BrokerScaler::Reports() const {
  ScalerReports reports;
  for (const auto& [name, cluster] : clusters_) {
    if (!cluster.report.reason.empty()) reports[{ToString(name), ""}] = cluster.report;
  }
  return reports;
}

BrokerScaler::Cluster& BrokerScaler::ClusterOf(const ClusterResource& resource) {
  Cluster& cluster = clusters_[resource.meta.name];
  if (cluster.uid == resource.meta.uid) return cluster;
  cluster = Cluster();
  cluster.uid = resource.meta.uid;
  cluster.status = resource.autoscaling;
  if (!cluster.status) return cluster;
  // Convert the wall-clock times in the status to the monotonic clock. Another operator with a different
  // clock may have written them, but that only affects how long brokers are kept.
  const int64_t now_ms = NowMs(), offset_ms = now_ms - dependencies_.executor.clock().WallTimeMs();
  cluster.state.last_change = cluster.status->last_change;
  if (const auto& change = cluster.status->last_change)
    cluster.state.changed_ms = std::min(change->time_ms + offset_ms, now_ms);
  if (const auto& peak = cluster.status->recurring_peak)
    cluster.state.peaks.Restore(
        {peak->brokers, std::min(peak->seen_ms + offset_ms, now_ms), peak->until_ms + offset_ms});
  return cluster;
}

env::Task<void> BrokerScaler::Evaluate(Ref resource) {
  Cluster& cluster = ClusterOf(*resource);
  const bool moves_ended = std::exchange(cluster.was_moving, IsMoving(*resource)) && !cluster.was_moving;
  if (moves_ended || !cluster.disks_ms || NowMs() - *cluster.disks_ms >= kDiskRefreshIntervalMs)
    co_await ReadTopology(resource, &cluster);
  const SampleRef sample = dependencies_.samples(ToString(resource->meta.name));
  const bool sampled = cluster.window.Advance(sample, dependencies_.executor.clock().Now());
  const bool ignored = dependencies_.locate(resource->meta.name).ignored;
  // The Cluster may have changed during the requests above. The limits of an older spec must not be enforced.
  const Ref latest = dependencies_.clusters.Get(resource->meta.name);
  const bool same_spec = latest != nullptr && latest->meta.uid == resource->meta.uid &&
                         latest->meta.generation == resource->meta.generation;
  if (sampled && same_spec && !ignored && dependencies_.is_leader() && NowMs() >= cluster.retry_ms) {
    const BrokerObservation observed = Observe(*latest, cluster);
    const BrokerLimits limits = LimitsOf(*resource->spec.autoscaling);
    BrokerDecision decision = DecideBrokers(limits, observed, cluster.state);
    cluster.report = BrokerReport(limits, observed, decision);
    co_await ApplyDecision(resource, &cluster, std::move(decision));
  }
  cluster.busy = false;
}

BrokerObservation BrokerScaler::Observe(const ClusterResource& resource, Cluster& cluster) const {
  BrokerObservation observed{
      .time_ms = NowMs(),
      .shape = {.brokers = resource.spec.brokers, .max_replication_factor = cluster.max_replication_factor},
      .readings = cluster.disks,
      .scale_in_blocker = ScaleInBlocker(resource),
      .scale_out_blocker = ScaleOutBlocker(cluster.topology),
      .moving = IsMoving(resource)};
  if (cluster.disks_ms && observed.time_ms - *cluster.disks_ms > kMaxDiskAgeMs) {
    observed.readings.clear();
    observed.scale_out_blocker.clear();
    if (observed.scale_in_blocker.empty()) observed.scale_in_blocker = "the usage of the disks is unknown";
  }
  const double cores = CoresOf(resource.spec.resources);
  std::map<std::string, std::string> zone_of_host;
  if (resource.spec.rack_topology_key) {
    const Nodes nodes = ObserveNodes(resource, dependencies_.live(resource.meta.name));
    for (const auto& [id, node] : nodes.by_id) zone_of_host[node.pod.pod_ip] = node.zone;
  }
  double busiest_bytes = 0;
  for (const BrokerInterval& broker : cluster.window.brokers()) {
    // The Pod has been replaced since the sample was taken.
    if (resource.spec.rack_topology_key && !zone_of_host.contains(broker.host)) continue;
    BrokerReading& reading = observed.readings.emplace_back();
    reading.rack = zone_of_host[broker.host];
    reading.bytes_in_per_second = broker.Rate(&BrokerPage::bytes_in);
    reading.bytes_out_per_second = broker.Rate(&BrokerPage::bytes_out);
    if (const auto cpu = broker.Rate(&BrokerPage::cpu_seconds)) reading.cpu_share = *cpu / cores;
    reading.processor_busy = broker.Rate(&BrokerPage::processor_busy_seconds);
    reading.disk_busy = broker.Rate(&BrokerPage::disk_busy_seconds);
    // A broker receives each write once for every replica that it has.
    busiest_bytes = std::max({busiest_bytes, reading.bytes_out_per_second.value_or(0),
                              reading.bytes_in_per_second.value_or(0) * cluster.max_replication_factor});
  }
  observed.shape.zones = ZonesToEvaluate(resource, observed);
  observed.shape.step = std::max(static_cast<int32_t>(resource.spec.zones.size()), 1);
  observed.move_ms = MoveMs(cluster.topology, resource.spec.balance, busiest_bytes);
  observed.partitions = [&cluster, known = std::optional<std::vector<PartitionShare>>()]() mutable {
    if (!known) known = BusiestPartitions(PartitionTraffic(cluster.window));
    return *known;
  };
  observed.predict = [&resource, &cluster](int32_t brokers, double max_share) {
    const auto [entry, is_new] = cluster.predictions.try_emplace(brokers);
    if (is_new) {
      entry->second = PredictBusiestShare(cluster.topology, PartitionTraffic(cluster.window),
                                          resource.spec.balance, brokers, max_share);
    }
    return entry->second;
  };
  return observed;
}

absl::Duration BrokerScaler::SampleInterval(const std::string& key) const {
  const auto has_key = [&](const auto& entry) { return ToString(entry.first) == key; };
  return std::ranges::any_of(clusters_, has_key) ? kBrokerEvaluationInterval : absl::InfiniteDuration();
}

env::Task<void> BrokerScaler::ReadTopology(Ref resource, Cluster* cluster) {
  cluster->predictions.clear();
  const std::optional<KafkaAddress> address = dependencies_.locate(resource->meta.name).address;
  if (!address) co_return;
  const StatusOr<std::shared_ptr<KafkaClient>> kafka = dependencies_.kafka.Get(*address);
  if (!kafka.ok()) co_return;
  const std::shared_ptr<KafkaClient> client = *kafka;
  const auto description = co_await client->cluster_admin.DescribeCluster();
  if (!description.ok()) co_return;
  const auto reassignments = co_await client->cluster_admin.ListReassignments();
  if (!reassignments.ok()) co_return;
  const auto topics = co_await client->admin.ListTopics();
  if (!topics.ok()) co_return;
  const kafka::client::LogDirs dirs = co_await client->admin.DescribeLogDirs();
  Topology topology = TopologyOf(*description, *topics, *reassignments, {}, dirs);
  DiscountUploadedBytes(dependencies_.locate(resource->meta.name).tiering, &topology);
  cluster->max_replication_factor = MinBrokersForTopics(resource->spec, topology);
  if (topology.droppable_unknown) {
    // It is unknown how much of the data is in the object store, so the disk usage cannot be computed. If
    // there is no earlier measurement, mark the usage as outdated, which blocks a scale-in.
    cluster->disks_ms = cluster->disks_ms.value_or(NowMs() - kMaxDiskAgeMs - 1);
    co_return;
  }
  cluster->disks = DiskReadings(*resource, dependencies_.live(resource->meta.name), topology);
  cluster->topology = std::move(topology);
  cluster->disks_ms = NowMs();
}

api::AutoscalingStatus BrokerScaler::MemoryOf(const Cluster& cluster) const {
  api::AutoscalingStatus status{.last_change = cluster.state.last_change};
  if (const std::optional<RecurringPeak> peak = cluster.state.peaks.recurring()) {
    const int64_t offset_ms = dependencies_.executor.clock().WallTimeMs() - NowMs();
    status.recurring_peak = {peak->demand, peak->seen_ms + offset_ms, peak->until_ms + offset_ms};
  }
  return status;
}

env::Task<void> BrokerScaler::ApplyDecision(Ref resource, Cluster* cluster, BrokerDecision decision) {
  const bool advises = decision.change && resource->spec.autoscaling->dry_run;
  if (decision.change && !advises) co_await Scale(resource, cluster, &decision);
  const api::AutoscalingStatus stored = cluster->status.value_or(api::AutoscalingStatus());
  api::AutoscalingStatus status = MemoryOf(*cluster);
  const auto expiry_minute = [](const api::AutoscalingStatus& of) {
    return of.recurring_peak ? of.recurring_peak->until_ms / 60'000 : 0;
  };
  const bool same_reason = stored.reason == decision.reason;
  const bool same_decision = same_reason && stored.wanted == decision.needed;
  const int64_t age_ms = NowMs() - cluster->written_ms;
  if (cluster->status && status.last_change == stored.last_change) {
    const bool same_peak = std::abs(expiry_minute(status) - expiry_minute(stored)) <= 1;
    if (same_decision && same_peak && (age_ms < kNewFiguresIntervalMs || stored.message == decision.note))
      co_return;
    if (!advises && age_ms < (same_reason ? kNewNeedIntervalMs : kNewReasonIntervalMs)) co_return;
    if (advises && same_reason && decision.needed <= stored.wanted && age_ms < kRecommendationHoldMs)
      co_return;
  }
  if (advises && !same_decision) {
    dependencies_.events.Normal(
        k8s::kClusters, resource->meta, "ScalingAdvised", "Scale",
        fmt::format("Autoscaling would scale from {} to {} brokers, but spec.autoscaling.dryRun is true. {}",
                    decision.change->from, decision.change->to, decision.note));
  }
  if (!same_reason &&
      (decision.reason == broker_reason::kAtMaxBrokers || decision.reason == broker_reason::kWouldNotHelp))
    dependencies_.events.Warning(k8s::kClusters, resource->meta, decision.reason, "Scale", decision.note);
  status.wanted = decision.needed;
  status.reason = decision.reason;
  status.message = decision.note;
  status.since_ms = same_decision ? stored.since_ms : dependencies_.executor.clock().WallTimeMs();
  cluster->status = status;
  cluster->written_ms = NowMs();
  co_await WriteStatus(resource, std::move(status));
}

// Writes the new number of brokers, and records the change unless the API server rejects it.
env::Task<void> BrokerScaler::Scale(Ref resource, Cluster* cluster, BrokerDecision* decision) {
  const k8s::ObjectName name = resource->meta.name;
  api::ScalingChange change = *decision->change;
  k8s::Json patch = k8s::Json::object();
  patch["spec"]["replicas"] = change.to;
  const StatusOr<k8s::Json> written = co_await dependencies_.client.MergePatch(
      k8s::kClusters, name, std::move(patch), k8s::Subresource::kScale);
  if (absl::IsNotFound(written.status())) co_return;
  if (!written.ok()) {
    cluster->retry_ms = NowMs() + kRetryMs;
    decision->note +=
        fmt::format(" The number of brokers could not be changed: {}", Message(written.status()));
    dependencies_.events.Warning(k8s::kClusters, resource->meta, "ScalingFailed", "Scale", decision->note);
    co_return;
  }
  change.message = fmt::format("Scaled from {} to {} brokers. {}", change.from, change.to, change.message);
  change.time_ms = dependencies_.executor.clock().WallTimeMs();
  const char* reason = change.to > change.from ? "ScaledOut" : "ScaledIn";
  dependencies_.events.Normal(k8s::kClusters, resource->meta, reason, "Scale", change.message);
  log::Info("operator", "Cluster {}: {}", ToString(name), change.message);
  RecordChange(std::move(change), NowMs(), cluster->state);
  cluster->predictions.clear();
}

// Writes status.autoscaling, or removes it if `status` is nullopt.
env::Task<void> BrokerScaler::WriteStatus(Ref resource, std::optional<api::AutoscalingStatus> status) {
  k8s::Json fields = k8s::Json::object();
  if (status)
    fields["autoscaling"] = api::EncodeStatus(api::ClusterStatus{.autoscaling = status})["autoscaling"];
  const Status written = co_await k8s::ApplyStatus(&dependencies_.client, k8s::kClusters, resource->meta,
                                                   std::move(fields), kAutoscalerFieldManager);
  if (!written.ok() && !absl::IsNotFound(written)) {
    log::Warning("operator", "Cluster {}: Cannot write status.autoscaling: {}", ToString(resource->meta.name),
                 Message(written));
  }
}

}  // namespace dohle::reconcile::autoscaling
