// The catalogue of all metrics that a broker serves, with their names, types, labels and help texts. The
// table is constant, and may be read on any thread.
#pragma once

#include <span>
#include <string_view>

#include <type_traits>
#include "lib/base/metrics.h"

namespace dohle::server {

enum class MetricType : uint8_t { kCounter, kGauge, kQuantiles };

struct MetricInfo {
  std::string_view name;
  MetricType type;
  std::string_view labels;  // The comma-separated label names, not including "quantile".
  std::string_view help;
};

// Returns all metrics, sorted by name.
std::span<const MetricInfo> MetricCatalogue();
// Returns the metric with the given name. Aborts if there is none, which ensures that every served metric is
// in the catalogue.
const MetricInfo& MetricNamed(std::string_view name);

// These functions add a series to `registry` with the help text from the catalogue. They abort if the
// catalogue lists the metric with another type. See Registry::AddHistogram() for `scale`.
metrics::Counter AddCounter(metrics::Registry& registry, std::string_view name, metrics::Labels labels = {});
metrics::Gauge AddGauge(metrics::Registry& registry, std::string_view name, metrics::Labels labels,
                        std::function<double()> read);
metrics::Histogram AddQuantiles(metrics::Registry& registry, std::string_view name, metrics::Labels labels,
                                double scale);
// Starts the metric family `name` in `out`, with the type and the help text from the catalogue.
void BeginFamily(metrics::Exposition& out, std::string_view name);
// Writes a metric family that has only one sample.
template <typename Number>
void WriteMetric(metrics::Exposition& out, std::string_view name, Number value,
                 metrics::Exposition::LabelViews labels = {}) {
  BeginFamily(out, name);
  out.Sample(labels, static_cast<std::conditional_t<std::is_integral_v<Number>, int64_t, double>>(value));
}

}  // namespace dohle::server
