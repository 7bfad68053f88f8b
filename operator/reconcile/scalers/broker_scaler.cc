#include "operator/reconcile/scalers/broker_scaler.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/log.h"
#include "operator/api/encode.h"
#include "operator/api/quantity.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/foreign_time.h"
#include "operator/reconcile/common/message_text.h"
#include "operator/reconcile/kafka/kafka_admin_control.h"
#include "operator/reconcile/scalers/broker_inputs.h"
#include "operator/reconcile/state/node.h"
#include "operator/reconcile/state/records_lost.h"

namespace dohle::reconcile::autoscaling {
namespace {

constexpr int64_t kDiskRefreshIntervalMs = 30'000;
constexpr int64_t kMaxDiskAgeMs = 3 * kDiskRefreshIntervalMs;
// The minimum interval between status writes without scaling. The figures change with every observation.
constexpr int64_t kMinStatusIntervalMs = 30'000;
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
  if (cluster.status && cluster.status->scaled_ms != 0) {
    const int64_t ago_ms =
        CertainAgeMs(cluster.status->scaled_ms, dependencies_.executor.clock().WallTimeMs());
    cluster.state.scaled_ms = NowMs() - ago_ms;
    // The direction is not recorded. Assuming a scale-out only delays the next one until the cooldown ends.
    cluster.state.scaled_out = true;
  }
  return cluster;
}

env::Task<void> BrokerScaler::Evaluate(Ref resource) {
  Cluster& cluster = ClusterOf(*resource);
  const bool disks_due = !cluster.disks_ms || NowMs() - *cluster.disks_ms >= kDiskRefreshIntervalMs;
  if (disks_due) co_await ReadDiskUsage(resource, &cluster);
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

BrokerObservation BrokerScaler::Observe(const ClusterResource& resource, const Cluster& cluster) const {
  BrokerObservation observed{.time_ms = NowMs(),
                             .brokers = resource.spec.brokers,
                             .readings = cluster.disks,
                             .scale_in_blocker = ScaleInBlocker(resource),
                             .max_replication_factor = cluster.max_replication_factor};
  if (cluster.disks_ms && observed.time_ms - *cluster.disks_ms > kMaxDiskAgeMs) {
    observed.readings.clear();
    if (observed.scale_in_blocker.empty()) observed.scale_in_blocker = "the usage of the disks is unknown";
  }
  const double cores = CoresOf(resource.spec.resources);
  std::map<std::string, std::string> zone_of_host;
  if (resource.spec.rack_topology_key) {
    const Nodes nodes = ObserveNodes(resource, dependencies_.live(resource.meta.name));
    for (const auto& [id, node] : nodes.by_id) zone_of_host[node.pod.pod_ip] = node.zone;
  }
  for (const BrokerInterval& broker : cluster.window.brokers()) {
    // The Pod has been replaced since the sample was taken.
    if (resource.spec.rack_topology_key && !zone_of_host.contains(broker.host)) continue;
    BrokerReading& reading = observed.readings.emplace_back();
    reading.rack = zone_of_host[broker.host];
    const std::optional<double> in = broker.Rate(&BrokerPage::bytes_in);
    const std::optional<double> out = broker.Rate(&BrokerPage::bytes_out);
    if (in && out) reading.bytes_per_second = *in + *out;
    if (const auto cpu = broker.Rate(&BrokerPage::cpu_seconds)) reading.cpu_share = *cpu / cores;
  }
  observed.zones = ZonesToEvaluate(resource, observed);
  observed.step = std::max(static_cast<int32_t>(resource.spec.zones.size()), 1);
  return observed;
}

absl::Duration BrokerScaler::SampleInterval(const std::string& key) const {
  const auto has_key = [&](const auto& entry) { return ToString(entry.first) == key; };
  return std::ranges::any_of(clusters_, has_key) ? kBrokerEvaluationInterval : absl::InfiniteDuration();
}

env::Task<void> BrokerScaler::ReadDiskUsage(Ref resource, Cluster* cluster) {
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
    // Disks that were never measured count as outdated, which blocks a scale-in.
    cluster->disks_ms = cluster->disks_ms.value_or(NowMs() - kMaxDiskAgeMs - 1);
    co_return;
  }
  cluster->disks = DiskReadings(*resource, dependencies_.live(resource->meta.name), topology);
  cluster->disks_ms = NowMs();
}

env::Task<void> BrokerScaler::ApplyDecision(Ref resource, Cluster* cluster, BrokerDecision decision) {
  const int64_t wall_ms = dependencies_.executor.clock().WallTimeMs();
  api::AutoscalingStatus status = cluster->status.value_or(api::AutoscalingStatus());
  const bool same = cluster->status && status.reason == decision.reason && status.wanted == decision.wanted;
  const bool dry_run = resource->spec.autoscaling->dry_run;
  if (decision.scale && !dry_run) co_await Scale(resource, cluster, &decision);
  const bool scaled = decision.scale && !dry_run;
  if (same && !scaled) co_return;
  if (!decision.scale && cluster->status && NowMs() - cluster->written_ms < kMinStatusIntervalMs) co_return;
  const bool already_recommended = dry_run && decision.scale && status.reason == decision.reason &&
                                   decision.wanted <= status.wanted &&
                                   NowMs() - cluster->written_ms < kRecommendationHoldMs;
  if (already_recommended) co_return;
  if (decision.scale && dry_run) {
    dependencies_.events.Normal(
        k8s::kClusters, resource->meta, "ScalingAdvised", "Scale",
        fmt::format("Autoscaling would scale from {} to {} brokers, but spec.autoscaling.dryRun is true. {}",
                    resource->spec.brokers, decision.wanted, decision.note));
  }
  if (decision.reason == broker_reason::kAtMaxBrokers) {
    dependencies_.events.Warning(k8s::kClusters, resource->meta, "AtMaxBrokers", "Scale", decision.note);
  }
  status.wanted = decision.wanted;
  status.reason = decision.reason;
  status.message = decision.note;
  status.since_ms = wall_ms;
  if (scaled) status.scaled_ms = wall_ms;
  cluster->status = status;
  cluster->written_ms = NowMs();
  co_await WriteStatus(resource, std::move(status));
}

// Writes the new number of brokers. Clears `decision->scale` if the API server rejects the write.
env::Task<void> BrokerScaler::Scale(Ref resource, Cluster* cluster, BrokerDecision* decision) {
  const k8s::ObjectName name = resource->meta.name;
  k8s::Json patch = k8s::Json::object();
  patch["spec"]["replicas"] = decision->wanted;
  const int32_t before = resource->spec.brokers;
  const StatusOr<k8s::Json> written = co_await dependencies_.client.MergePatch(
      k8s::kClusters, name, std::move(patch), k8s::Subresource::kScale);
  if (absl::IsNotFound(written.status())) co_return;
  if (!written.ok()) {
    cluster->retry_ms = NowMs() + kRetryMs;
    decision->scale = false;
    decision->note +=
        fmt::format(" The number of brokers could not be changed: {}", Message(written.status()));
    dependencies_.events.Warning(k8s::kClusters, resource->meta, "ScalingFailed", "Scale", decision->note);
    co_return;
  }
  const std::string note =
      fmt::format("Scaled from {} to {} brokers. {}", before, decision->wanted, decision->note);
  const char* reason = decision->wanted > before ? "ScaledOut" : "ScaledIn";
  dependencies_.events.Normal(k8s::kClusters, resource->meta, reason, "Scale", note);
  log::Info("operator", "Cluster {}: {}", ToString(name), note);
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
