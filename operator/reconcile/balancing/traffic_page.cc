#include "operator/reconcile/balancing/traffic_page.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

namespace dohle::reconcile {
namespace {

// The lines of interest are much shorter than this.
constexpr size_t kMaxPageLineBytes = 4096;

constexpr std::string_view kTopicBytesIn = "kafka_server_brokertopicmetrics_bytesin_total";
constexpr std::string_view kTopicBytesOut = "kafka_server_brokertopicmetrics_bytesout_total";
constexpr std::string_view kPartitionBytesIn = "dohle_partition_bytes_in_total";
constexpr std::string_view kPartitionBytesOut = "dohle_partition_bytes_out_total";
constexpr std::string_view kEndOffset = "kafka_topic_partition_current_offset";
constexpr std::string_view kStartOffset = "kafka_topic_partition_oldest_offset";
constexpr std::string_view kLogBytes = "kafka_log_log_size";

// Returns the value that follows `prefix`, or "". Topic names and numbers contain nothing that needs
// escaping.
std::string_view LabelValue(std::string_view labels, std::string_view prefix) {
  const size_t begin = labels.find(prefix);
  if (begin == std::string_view::npos) return {};
  labels.remove_prefix(begin + prefix.size());
  return labels.substr(0, labels.find('"'));
}

template <typename Number>
std::optional<Number> NonNegativeNumber(std::string_view text) {
  Number number = 0;
  const bool parsed = std::from_chars(text.data(), text.data() + text.size(), number).ec == std::errc();
  return parsed && std::isfinite(number) && number >= 0 ? std::optional(number) : std::nullopt;
}

// Estimates the bytes that were appended to a log between two pages.
double LogGrowth(const TrafficPage::Partition& before, const TrafficPage::Partition& after) {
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

void TrafficPageReader::Feed(std::string_view piece) {
  for (size_t end = piece.find('\n'); end != std::string_view::npos; end = piece.find('\n')) {
    partial_line_ += piece.substr(0, std::min(end, kMaxPageLineBytes));
    ParseLine(partial_line_);
    partial_line_.clear();
    piece.remove_prefix(end + 1);
  }
  if (partial_line_.size() < kMaxPageLineBytes) partial_line_ += piece.substr(0, kMaxPageLineBytes);
}

void TrafficPageReader::ParseLine(std::string_view line) {
  const std::string_view name = line.substr(0, line.find('{'));
  const bool is_topic_metric = name == kTopicBytesIn || name == kTopicBytesOut;
  const bool is_partition_metric = name == kPartitionBytesIn || name == kPartitionBytesOut ||
                                   name == kEndOffset || name == kStartOffset || name == kLogBytes;
  if (!is_topic_metric && !is_partition_metric) return;
  const size_t labels_end = line.find("} ");
  if (labels_end == std::string_view::npos) return;
  const std::string_view topic_name = LabelValue(line, "topic=\"");
  const std::optional<double> value = NonNegativeNumber<double>(line.substr(labels_end + 2));
  if (topic_name.empty() || !value) return;
  TrafficPage::Topic& topic = page_.topics[std::string(topic_name)];
  if (name == kTopicBytesIn) topic.bytes_in = *value;
  if (name == kTopicBytesOut) topic.bytes_out = *value;
  const std::optional<int32_t> index = NonNegativeNumber<int32_t>(LabelValue(line, "partition=\""));
  if (!index) return;
  TrafficPage::Partition& partition = topic.partitions[*index];
  if (name == kPartitionBytesIn) partition.bytes_in = value;
  if (name == kPartitionBytesOut) partition.bytes_out = value;
  if (name == kEndOffset) partition.end_offset = value;
  if (name == kStartOffset) partition.start_offset = *value;
  if (name == kLogBytes) partition.log_bytes = *value;
}

TrafficPage TrafficPageReader::Finish() {
  ParseLine(partial_line_);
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
