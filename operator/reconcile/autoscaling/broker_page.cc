#include "operator/reconcile/autoscaling/broker_page.h"

#include <algorithm>

namespace dohle::reconcile::autoscaling {
namespace {

constexpr std::string_view kCpuMetric = "process_cpu_seconds_total";

std::optional<double> Rate(std::optional<double> before, std::optional<double> now, double seconds) {
  if (!before || !now || *now < *before) return std::nullopt;
  return (*now - *before) / seconds;
}

}  // namespace

BrokerPageReader::BrokerPageReader()
    : parser_({kCpuMetric, kBytesInMetric, kBytesOutMetric}, [this](const MetricSample& sample) {
        if (!sample.labels.empty() || !sample.value) return;
        if (sample.name == kCpuMetric) totals_.cpu_seconds = sample.value;
        if (sample.name == kBytesInMetric) totals_.bytes_in = sample.value;
        if (sample.name == kBytesOutMetric) totals_.bytes_out = sample.value;
      }) {}

BrokerTotals BrokerPageReader::Finish() {
  parser_.Finish();
  return totals_;
}

BrokerRates BrokerRateMeter::Add(const std::string& broker, int64_t time_ms, const BrokerTotals& totals) {
  BrokerRates rates;
  const auto [it, first] = readings_.try_emplace(broker, Reading{time_ms, totals});
  if (first) return rates;
  const double seconds = static_cast<double>(time_ms - it->second.time_ms) / 1000.0;
  const BrokerTotals before = it->second.totals;
  it->second = {time_ms, totals};
  if (seconds <= 0) return rates;
  rates.cpu = Rate(before.cpu_seconds, totals.cpu_seconds, seconds);
  const auto in = Rate(before.bytes_in, totals.bytes_in, seconds);
  const auto out = Rate(before.bytes_out, totals.bytes_out, seconds);
  if (in && out) rates.bytes_per_second = *in + *out;
  return rates;
}

void BrokerRateMeter::KeepOnly(const std::vector<std::string>& brokers) {
  std::erase_if(readings_, [&](const auto& entry) {
    return std::find(brokers.begin(), brokers.end(), entry.first) == brokers.end();
  });
}

}  // namespace dohle::reconcile::autoscaling
