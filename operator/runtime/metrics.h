// The operator's Prometheus metrics. This is the only adapter for prometheus-cpp. docs/metrics.md lists the
// names of the metrics. The classes are not thread-safe and must be used on one executor.
//
// The operator's own counters and histograms are updated as events occur. Metrics about the managed resources
// (lag, partitions, conditions) are collected from sources during a scrape and written directly as text. For
// thousands of topics, the objects of prometheus-cpp would need several times as much memory as the text.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/metrics.h"
#include "lib/base/status.h"
#include "operator/api/condition.h"

namespace dohle::runtime {

using MetricLabels = std::vector<std::pair<std::string_view, std::string_view>>;

// Receives the metrics of a source. Gauge() and Counter() begin a metric family, and its samples follow. Each
// family must come from only one source.
class MetricSink {
 public:
  // `text` must outlive the sink.
  explicit MetricSink(metrics::Exposition& text) : text_(text) {}
  void Gauge(std::string_view name, std::string_view help) {
    text_.Family(name, help, metrics::Type::kGauge);
  }
  void Counter(std::string_view name, std::string_view help) {
    text_.Family(name, help, metrics::Type::kCounter);
  }
  // Adds a sample to the current family.
  void Sample(const MetricLabels& labels, double value);

 private:
  metrics::Exposition& text_;
  metrics::Labels labels_;
};
// Writes one sample for each condition: 1 for True, 0 for False and -1 for Unknown.
void SampleConditions(const std::vector<api::Condition>& conditions, MetricLabels labels, MetricSink* sink);

using MetricSource = std::function<void(MetricSink&)>;

class OperatorMetrics {
 public:
  OperatorMetrics();
  ~OperatorMetrics();

  // Records one completed reconciliation.
  void Reconciled(const std::string& controller, const Status& result, absl::Duration took);
  // Records one request to the Kubernetes API. `code` is "ok" or the name of the status code.
  void ApiRequest(std::string_view verb, std::string_view resource, std::string_view code,
                  absl::Duration took);
  // Counts one Kubernetes Event that was passed to the recorder, even if it is dropped later.
  void EventRecorded(std::string_view reason);

  // Returns the operator's own metrics and those of `source` in the Prometheus text format 0.0.4.
  std::string Collect(const MetricSource& source) const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dohle::runtime
