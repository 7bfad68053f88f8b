#include "operator/reconcile/scraping/broker_page.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/numbers.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kStartTimeMetric = "process_start_time_seconds";
constexpr std::string_view kCpuMetric = "process_cpu_seconds_total";
// A broker publishes these two for each topic, and without labels as totals.
constexpr std::string_view kBytesInMetric = "kafka_server_brokertopicmetrics_bytesin_total";
constexpr std::string_view kBytesOutMetric = "kafka_server_brokertopicmetrics_bytesout_total";
constexpr std::string_view kPartitionBytesInMetric = "dohle_partition_bytes_in_total";
constexpr std::string_view kPartitionBytesOutMetric = "dohle_partition_bytes_out_total";
constexpr std::string_view kPartitionKeysMetric = "dohle_partition_keys";
constexpr std::string_view kGroupStartMetric = "dohle_consumergroup_start_offset";

// These limits keep the conversions to integers defined.
constexpr double kMaxStartTimeSeconds = 1e12;
constexpr double kMaxStartOffset = 9e18;

void AddBrokerValue(std::string_view metric, double value, BrokerPage& page) {
  if (metric == kCpuMetric) page.cpu_seconds = value;
  if (metric == kBytesInMetric) page.bytes_in = value;
  if (metric == kBytesOutMetric) page.bytes_out = value;
  if (metric == kStartTimeMetric)
    page.start_time_ms = static_cast<int64_t>(std::min(value, kMaxStartTimeSeconds) * 1000);
}

void AddToPage(const MetricSample& sample, BrokerPage& page) {
  if (!sample.value) return;
  const double value = *sample.value;
  if (sample.labels.empty()) return AddBrokerValue(sample.name, value, page);

  const std::string name(sample.Label("topic"));
  if (name.empty() || (page.topics.size() >= BrokerPage::kMaxTopics && !page.topics.contains(name))) return;
  BrokerPage::Topic& topic = page.topics[name];
  if (sample.name == kBytesInMetric) topic.bytes.in = value;
  if (sample.name == kBytesOutMetric) topic.bytes.out = value;

  int32_t index = 0;
  if (!absl::SimpleAtoi(std::string(sample.Label("partition")), &index) || index < 0) return;
  if (sample.name == kPartitionBytesInMetric) topic.partitions[index].bytes.in = value;
  if (sample.name == kPartitionBytesOutMetric) topic.partitions[index].bytes.out = value;
  if (sample.name == kPartitionKeysMetric) topic.partitions[index].keyless = value == 0;
  if (sample.name == kGroupStartMetric && value <= kMaxStartOffset)
    page.start_offsets[std::string(sample.Label("consumergroup"))][name][index] = static_cast<int64_t>(value);
}

}  // namespace

const BrokerPage::Topic& BrokerPage::TopicOrEmpty(std::string_view name) const {
  static const Topic* const kEmpty = new Topic();
  const auto found = topics.find(name);
  return found == topics.end() ? *kEmpty : found->second;
}

bool BrokerPage::IsSameProcess(const BrokerPage& other) const {
  return std::abs(start_time_ms - other.start_time_ms) <= kStartTimeErrorMs;
}

MetricsParser BrokerPageParser(BrokerPage* page) {
  return MetricsParser(
      {kStartTimeMetric, kCpuMetric, kBytesInMetric, kBytesOutMetric, kPartitionBytesInMetric,
       kPartitionBytesOutMetric, kPartitionKeysMetric, kGroupStartMetric},
      [page](const MetricSample& sample) { AddToPage(sample, *page); });
}

}  // namespace dohle::reconcile
