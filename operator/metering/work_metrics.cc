#include "operator/metering/work_metrics.h"

#include <optional>

#include "operator/metering/metric_labels.h"

namespace dohle {
namespace {

using reconcile::WorkProgress;
using reconcile::autoscaling::ScalerReport;
using reconcile::autoscaling::ScalerReports;

std::optional<double> InSeconds(std::optional<int64_t> ms) {
  return ms ? std::optional(static_cast<double>(*ms) / 1000) : std::nullopt;
}

void CollectProgress(const std::vector<ClusterWork>& clusters, int64_t now_ms, runtime::MetricSink& sink) {
  const auto gauge = [&](std::string_view name, std::string_view help, auto read) {
    sink.Gauge(name, help);
    for (const ClusterWork& cluster : clusters) {
      if (const std::optional<double> value = read(cluster.progress))
        sink.Sample(ClusterLabels(cluster.key), *value);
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
        [](P p) { return static_cast<double>(p.remaining.partitions); });
  gauge("dohle_cluster_reassignment_remaining_seconds", "The estimated time until the reassignment ends.",
        [](P p) { return InSeconds(p.reassignment_estimate_ms); });
}

runtime::MetricLabels ScalerLabels(const ScalerReports::key_type& scaled) {
  return scaled.second.empty() ? ClusterLabels(scaled.first) : TopicLabels(scaled.first, scaled.second);
}

// Writes the families that both autoscalers have. `unit` is "brokers" or "partitions".
void CollectScaler(const ScalerReports& reports, const std::string& prefix, const std::string& unit,
                   runtime::MetricSink& sink) {
  sink.Gauge(prefix + "input", "The load that the autoscaler has measured.");
  for (const auto& [scaled, report] : reports) {
    for (const ScalerReport::Input& input : report.inputs) {
      if (input.value) sink.Sample(WithLabel(ScalerLabels(scaled), "metric", input.metric), *input.value);
    }
  }
  sink.Gauge(prefix + "target", "The load that the autoscaler aims for.");
  for (const auto& [scaled, report] : reports) {
    for (const ScalerReport::Input& input : report.inputs)
      sink.Sample(WithLabel(ScalerLabels(scaled), "metric", input.metric), input.target);
  }
  sink.Gauge(prefix + "decision", "Always 1. The label holds the reason of the latest decision.");
  for (const auto& [scaled, report] : reports)
    sink.Sample(WithLabel(ScalerLabels(scaled), "reason", report.reason), 1);
  sink.Gauge(prefix + "max_" + unit, "The largest number of " + unit + " that the autoscaler may choose.");
  for (const auto& [scaled, report] : reports) sink.Sample(ScalerLabels(scaled), report.max);
  sink.Gauge(prefix + "wanted_" + unit, "The number of " + unit + " in the latest decision.");
  for (const auto& [scaled, report] : reports) sink.Sample(ScalerLabels(scaled), report.wanted);
}

}  // namespace

void CollectClusterWork(const std::vector<ClusterWork>& clusters, int64_t now_ms, runtime::MetricSink& sink) {
  sink.Gauge("dohle_cluster_phase", "Always 1. The label holds the phase of the Cluster.");
  for (const ClusterWork& cluster : clusters)
    sink.Sample(WithLabel(ClusterLabels(cluster.key), "phase", cluster.phase), 1);
  sink.Gauge("dohle_cluster_operation", "Always 1. The label holds the operation in progress, or Idle.");
  for (const ClusterWork& cluster : clusters) {
    const std::string_view operation =
        cluster.progress.operation ? cluster.progress.operation->reason : "Idle";
    sink.Sample(WithLabel(ClusterLabels(cluster.key), "operation", operation), 1);
  }
  sink.Gauge("dohle_cluster_balance_tolerance_ratio",
             "The fraction by which the load of a broker may differ from the mean.");
  for (const ClusterWork& cluster : clusters)
    sink.Sample(ClusterLabels(cluster.key), cluster.balance_tolerance);
  sink.Gauge("dohle_cluster_volume_info", "Always 1. The labels assign a claim to its broker or controller.");
  for (const ClusterWork& cluster : clusters) {
    for (const ClusterWork::Claim& claim : cluster.claims) {
      const runtime::MetricLabels node = WithLabel(ClusterLabels(cluster.key), "dohle_broker", claim.node_id);
      sink.Sample(WithLabel(node, "persistentvolumeclaim", claim.name), 1);
    }
  }
  CollectProgress(clusters, now_ms, sink);
}

void CollectAutoscalers(const ScalerReports& clusters, const ScalerReports& topics,
                        runtime::MetricSink& sink) {
  CollectScaler(clusters, "dohle_cluster_autoscaler_", "brokers", sink);
  sink.Gauge("dohle_cluster_autoscaler_min_brokers",
             "The smallest number of brokers that the autoscaler may choose.");
  for (const auto& [scaled, report] : clusters) sink.Sample(ScalerLabels(scaled), report.min);
  CollectScaler(topics, "dohle_topic_autoscaler_", "partitions", sink);
}

}  // namespace dohle
