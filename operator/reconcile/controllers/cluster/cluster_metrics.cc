#include "operator/reconcile/controllers/cluster/cluster_metrics.h"

namespace dohle::reconcile {
namespace {

// The result refers to `cluster` and to the texts in `others`.
runtime::MetricLabels SeriesOf(const k8s::ObjectName& cluster, runtime::MetricLabels others = {}) {
  others.insert(others.begin(), {{"namespace", cluster.ns}, {"dohle_cluster", cluster.name}});
  return others;
}

std::optional<double> InSeconds(std::optional<int64_t> ms) {
  return ms ? std::optional(static_cast<double>(*ms) / 1000) : std::nullopt;
}

void CollectProgress(const StatusReporter& reporter, int64_t now_ms, runtime::MetricSink& sink) {
  const auto gauge = [&](std::string_view name, std::string_view help, auto read) {
    sink.Gauge(name, help);
    for (const auto& [cluster, status] : reporter.statuses()) {
      if (const std::optional<double> value = read(reporter.ProgressOf(cluster)))
        sink.Sample(SeriesOf(cluster), *value);
    }
  };
  using P = const WorkProgress&;
  gauge("dohle_cluster_operation_remaining_seconds", "The estimated time until the current operation ends.",
        [](P p) { return InSeconds(p.operation ? p.operation->estimate_ms : std::nullopt); });
  gauge("dohle_cluster_plan_stalled_seconds",
        "The time since the plan last made progress, or 0 if no step is due.",
        [now_ms](P p) { return InSeconds(now_ms - p.progressed_ms.value_or(now_ms)); });
  gauge("dohle_cluster_reassignment_planned_bytes",
        "The bytes that the current reassignment has copied or will copy.",
        [](P p) { return static_cast<double>(p.planned_bytes); });
  gauge("dohle_cluster_reassignment_planned_partitions",
        "The partitions that the current reassignment has moved or will move.",
        [](P p) { return static_cast<double>(p.planned_partitions); });
  gauge("dohle_cluster_reassignment_remaining_bytes", "The bytes that still have to be copied.",
        [](P p) { return static_cast<double>(p.remaining.bytes); });
  gauge("dohle_cluster_reassignment_remaining_partitions", "The partitions that still have to move.",
        [](P p) { return static_cast<double>(p.remaining.partitions.total()); });
  gauge("dohle_cluster_reassignment_remaining_seconds", "The estimated time until the reassignment ends.",
        [](P p) { return InSeconds(p.reassignment_estimate_ms); });
}

void CollectCertificates(const std::map<k8s::ObjectName, api::ClusterStatus>& statuses,
                         runtime::MetricSink& sink) {
  const auto sample = [&](int64_t api::CertificateStatus::* time_ms) {
    for (const auto& [name, status] : statuses) {
      for (const api::CertificateStatus& entry : status.certificates) {
        if (entry.*time_ms == 0) continue;
        sink.Sample(SeriesOf(name, {{"certificate", entry.name}}),
                    static_cast<double>(entry.*time_ms / 1000));
      }
    }
  };
  sink.Gauge("dohle_cluster_certificate_expiry_timestamp_seconds",
             "The time at which an authority or a certificate of the Cluster expires.");
  sample(&api::CertificateStatus::not_after_ms);
  sink.Gauge("dohle_cluster_certificate_renewal_timestamp_seconds",
             "The time at which the operator renews a certificate or starts to replace an authority.");
  sample(&api::CertificateStatus::renewal_ms);
}

void CollectZones(const std::map<k8s::ObjectName, api::ClusterStatus>& statuses, runtime::MetricSink& sink) {
  const auto gauge = [&](std::string_view metric, std::string_view help,
                         api::Observed<int64_t> (*read)(const api::ZoneStatus&)) {
    sink.Gauge(metric, help);
    for (const auto& [name, status] : statuses) {
      for (const api::ZoneStatus& zone : status.fault_tolerance.zones) {
        const api::Observed<int64_t> value = read(zone);
        if (value.known())
          sink.Sample(SeriesOf(name, {{"zone", zone.name}}), static_cast<double>(*value.get()));
      }
    }
  };
  using Z = const api::ZoneStatus&;
  gauge("dohle_cluster_zone_brokers", "The number of brokers in the zone.",
        [](Z z) { return api::Observed<int64_t>(z.brokers); });
  gauge("dohle_cluster_zone_brokers_ready", "The number of ready brokers in the zone.",
        [](Z z) { return z.ready_brokers; });
  gauge("dohle_cluster_zone_loss_survivable",
        "1 if the Cluster would survive the loss of the zone, 0 if it would not, and -1 if that is unknown.",
        [](Z z) {
          return api::Observed<int64_t>(z.survives_loss.known() ? static_cast<int32_t>(*z.survives_loss.get())
                                                                : -1);
        });
}

}  // namespace

void CollectClusterState(const runtime::Informer<ClusterResource>& clusters,
                         const ClusterReconciler& reconciler, runtime::MetricSink& sink) {
  const auto& statuses = reconciler.reporter().statuses();
  sink.Gauge("dohle_cluster_condition",
             "The status of a Cluster's condition: 1 for True, 0 for False and -1 for Unknown.");
  for (const auto& [name, status] : statuses) {
    runtime::SampleConditions(status.conditions, SeriesOf(name), &sink);
  }
  const auto gauge = [&](std::string_view metric, std::string_view help, auto read) {
    sink.Gauge(metric, help);
    for (const auto& [name, status] : statuses) {
      const api::Observed<int64_t> value = read(status);
      if (value.known()) sink.Sample(SeriesOf(name), static_cast<double>(*value.get()));
    }
  };
  gauge("dohle_cluster_offline_partitions", "The number of partitions without a leader.",
        [](const api::ClusterStatus& s) { return s.offline_partitions; });
  gauge("dohle_cluster_under_replicated_partitions",
        "The number of partitions with a replica that is out of sync.",
        [](const api::ClusterStatus& s) { return s.under_replicated_partitions; });
  gauge("dohle_cluster_hanging_transactions", "The number of transactions that no coordinator will end.",
        [](const api::ClusterStatus& s) { return s.hanging_transactions; });
  gauge("dohle_cluster_topics_at_risk",
        "The number of topics that the failure of one broker would make unavailable.",
        [](const api::ClusterStatus& s) { return s.fault_tolerance.topics_at_risk; });
  gauge("dohle_cluster_brokers_ready", "The number of ready brokers.",
        [](const api::ClusterStatus& s) { return s.ready_replicas; });
  sink.Gauge(
      "dohle_cluster_plan_steps",
      "The number of pending plan steps, excluding those that wait for a scheduled time or an approval.");
  for (const auto& [name, steps] : reconciler.DueSteps()) {
    sink.Sample(SeriesOf(name), static_cast<double>(steps));
  }
  sink.Gauge("dohle_cluster_canary_seconds",
             "The highest latency from producing a canary record to consuming it, over all partitions, "
             "during the last rolling restart.");
  for (const auto& [name, took] : reconciler.rolls().CanaryLatencies()) {
    sink.Sample(SeriesOf(name), absl::ToDoubleSeconds(took));
  }
  sink.Gauge("dohle_cluster_brokers", "The desired number of brokers, or 0 while the Cluster is hibernated.");
  for (const auto& [name, cluster] : clusters.all()) {
    const int32_t requested = cluster->spec.hibernated ? 0 : cluster->spec.brokers;
    sink.Sample(SeriesOf(name), requested);
  }
}

void CollectClusterWork(const runtime::Informer<ClusterResource>& clusters, const StatusReporter& reporter,
                        const LiveLookup& live, int64_t now_ms, runtime::MetricSink& sink) {
  sink.Gauge("dohle_cluster_phase", "Always 1. The label holds the phase of the Cluster.");
  for (const auto& [name, status] : reporter.statuses())
    sink.Sample(SeriesOf(name, {{"phase", api::PhaseName(status.phase)}}), 1);
  sink.Gauge("dohle_cluster_operation", "Always 1. The label holds the operation in progress, or Idle.");
  for (const auto& [name, status] : reporter.statuses()) {
    const std::optional<Operation> operation = reporter.ProgressOf(name).operation;
    sink.Sample(SeriesOf(name, {{"operation", operation ? operation->reason : "Idle"}}), 1);
  }
  sink.Gauge("dohle_cluster_balance_tolerance_ratio",
             "The fraction by which the load of a broker may differ from the mean.");
  for (const auto& [name, cluster] : clusters.all())
    sink.Sample(SeriesOf(name), cluster->spec.balance.tolerance_percent / 100.0);
  sink.Gauge("dohle_cluster_volume_info", "Always 1. The labels assign a claim to its broker or controller.");
  for (const auto& [name, cluster] : clusters.all()) {
    const LiveObjects objects = live(name);
    for (const auto& [claim, object] : ObjectsOfKind(objects, k8s::kPersistentVolumeClaims)) {
      if (NodeOf(object->meta) < 0) continue;
      const std::string id = std::to_string(NodeOf(object->meta));
      sink.Sample(SeriesOf(name, {{"dohle_broker", id}, {"persistentvolumeclaim", claim.name}}), 1);
    }
  }
  CollectProgress(reporter, now_ms, sink);
  CollectCertificates(reporter.statuses(), sink);
  CollectZones(reporter.statuses(), sink);
}

}  // namespace dohle::reconcile
