#include "operator/reconcile/balancing/traffic_page.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "lib/base/check.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kPartitionBytesIn = "dohle_partition_bytes_in_total";
constexpr std::string_view kPartitionBytesOut = "dohle_partition_bytes_out_total";
constexpr std::string_view kEndOffset = "kafka_topic_partition_current_offset";
constexpr std::string_view kStartOffset = "kafka_topic_partition_oldest_offset";
constexpr std::string_view kLogBytes = "kafka_log_log_size";

// Estimates the bytes that were appended to a log between two pages.
double LogGrowth(const TrafficPage::Partition& before, const TrafficPage::Partition& after) {
  DOHLE_CHECK(before.end_offset && after.end_offset);
  const double records = *after.end_offset - *before.end_offset;
  if (records <= 0) return 0;
  if (after.start_offset == before.start_offset && after.log_bytes > before.log_bytes)
    return after.log_bytes - before.log_bytes;
  // Retention or compaction has removed data, so the size of the log says nothing about the new records.
  return records * std::max(after.log_bytes, 1.0) / std::max(*after.end_offset - after.start_offset, 1.0);
}

void AddCountedSamples(const std::string& name, const TrafficPage::Topic& before,
                       const TrafficPage::Topic& after, double seconds, std::vector<TrafficSample>* samples) {
  for (const auto& [index, now] : after.partitions) {
    const auto previous = before.partitions.find(index);
    if (previous == before.partitions.end()) continue;
    const double in = now.bytes_in.value_or(0) - previous->second.bytes_in.value_or(0);
    const double out = now.bytes_out.value_or(0) - previous->second.bytes_out.value_or(0);
    if (in >= 0 && out >= 0) samples->push_back({name, index, {in / seconds, out / seconds}});
  }
}

void AddEstimatedSamples(const std::string& name, const TrafficPage::Topic& before,
                         const TrafficPage::Topic& after, double seconds,
                         std::vector<TrafficSample>* samples) {
  const double in = after.bytes_in - before.bytes_in, out = after.bytes_out - before.bytes_out;
  // If a leadership came or went, the topic's counters include bytes that belong to none of these partitions.
  const bool same_partitions =
      std::equal(before.partitions.begin(), before.partitions.end(), after.partitions.begin(),
                 after.partitions.end(), [](const auto& a, const auto& b) { return a.first == b.first; });
  if (!same_partitions || in < 0 || out < 0) return;
  double total_growth = 0;
  for (const auto& [index, now] : after.partitions)
    total_growth += LogGrowth(before.partitions.at(index), now);
  for (const auto& [index, now] : after.partitions) {
    const double share = total_growth > 0 ? LogGrowth(before.partitions.at(index), now) / total_growth
                                          : 1 / static_cast<double>(after.partitions.size());
    samples->push_back({name, index, {share * in / seconds, share * out / seconds}});
  }
}

}  // namespace

TrafficPageReader::TrafficPageReader()
    : parser_({kBytesInMetric, kBytesOutMetric, kPartitionBytesIn, kPartitionBytesOut, kEndOffset,
               kStartOffset, kLogBytes},
              [this](const MetricSample& sample) { Add(sample); }) {}

void TrafficPageReader::Add(const MetricSample& sample) {
  const std::string_view name = sample.name, topic_name = sample.Label("topic"),
                         number = sample.Label("partition");
  const std::optional<double> value = sample.value;
  if (topic_name.empty() || !value) return;
  TrafficPage::Topic& topic = page_.topics[std::string(topic_name)];
  if (name == kBytesInMetric) topic.bytes_in = *value;
  if (name == kBytesOutMetric) topic.bytes_out = *value;
  int32_t index = -1;
  std::from_chars(number.data(), number.data() + number.size(), index);
  if (index < 0) return;
  TrafficPage::Partition& partition = topic.partitions[index];
  if (name == kPartitionBytesIn) partition.bytes_in = value;
  if (name == kPartitionBytesOut) partition.bytes_out = value;
  if (name == kEndOffset) partition.end_offset = value;
  if (name == kStartOffset) partition.start_offset = *value;
  if (name == kLogBytes) partition.log_bytes = *value;
}

TrafficPage TrafficPageReader::Finish() {
  parser_.Finish();
  for (auto& [name, topic] : page_.topics)
    std::erase_if(topic.partitions, [](const auto& entry) { return !entry.second.end_offset; });
  absl::erase_if(page_.topics, [](const auto& entry) { return entry.second.partitions.empty(); });
  return std::move(page_);
}

std::vector<TrafficSample> TrafficBetween(const TrafficPage& before, const TrafficPage& after,
                                          double seconds) {
  std::vector<TrafficSample> samples;
  if (seconds <= 0) return samples;
  for (const auto& [name, now] : after.topics) {
    const auto previous = before.topics.find(name);
    if (previous == before.topics.end() || now.partitions.empty()) continue;
    if (now.partitions.begin()->second.bytes_in) {
      AddCountedSamples(name, previous->second, now, seconds, &samples);
    } else {
      AddEstimatedSamples(name, previous->second, now, seconds, &samples);
    }
  }
  return samples;
}

}  // namespace dohle::reconcile
