#include "operator/metering/autoscaler_metrics.h"

#include "operator/metering/metric_labels.h"

namespace dohle {
namespace {

using reconcile::autoscaling::ScalerReport;
using reconcile::autoscaling::ScalerReports;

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
  sink.Gauge(prefix + "wanted_" + unit, "The number of " + unit + " that the load needs.");
  for (const auto& [scaled, report] : reports) sink.Sample(ScalerLabels(scaled), report.wanted);
}

}  // namespace

void CollectAutoscalers(const ScalerReports& clusters, const ScalerReports& topics,
                        runtime::MetricSink& sink) {
  CollectScaler(clusters, "dohle_cluster_autoscaler_", "brokers", sink);
  sink.Gauge("dohle_cluster_autoscaler_min_brokers",
             "The smallest number of brokers that the autoscaler may choose.");
  for (const auto& [scaled, report] : clusters) sink.Sample(ScalerLabels(scaled), report.min);
  CollectScaler(topics, "dohle_topic_autoscaler_", "partitions", sink);
}

}  // namespace dohle
