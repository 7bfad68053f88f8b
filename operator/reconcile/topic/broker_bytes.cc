#include "operator/reconcile/topic/broker_bytes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kStartTimeMetric = "process_start_time_seconds";
// Only brokers that publish the complete lag of their groups have this metric.
constexpr std::string_view kCoordinatorMetric = "dohle_group_coordinator_partitions";
constexpr std::string_view kGroupStartMetric = "dohle_consumergroup_start_offset";
constexpr std::string_view kPartitionKeysMetric = "dohle_partition_keys";

std::vector<std::string_view> WantedMetrics(bool with_info, bool with_keys) {
  std::vector<std::string_view> names = {kBytesInMetric, kBytesOutMetric};
  if (with_keys) names.push_back(kPartitionKeysMetric);
  if (with_info) {
    names.insert(names.end(), {kStartTimeMetric, kCoordinatorMetric, kGroupStartMetric,
                               "kafka_consumergroup_members", "kafka_consumergroup_lag"});
  }
  return names;
}

std::optional<int32_t> PartitionLabel(const MetricSample& sample) {
  int32_t partition = 0;
  if (!absl::SimpleAtoi(std::string(sample.Label("partition")), &partition) || partition < 0)
    return std::nullopt;
  return partition;
}

void AddPartitionKeys(const MetricSample& sample, KeylessPartitions& keyless) {
  const auto topic = keyless.find(sample.Label("topic"));
  const std::optional<int32_t> partition = PartitionLabel(sample);
  if (topic == keyless.end() || !partition) return;
  topic->second.try_emplace(*partition, true).first->second &= sample.value == 0.0;
}

void AddTopicBytes(const MetricSample& sample, StringMap<TopicBytes>& topics) {
  const std::string_view topic = sample.Label("topic");
  if (topic.empty() || !sample.value) return;
  if (topics.size() >= kMaxTopicsPerPage && !topics.contains(topic)) return;
  TopicBytes& bytes = topics[std::string(topic)];
  (sample.name == kBytesInMetric ? bytes.in : bytes.out) += *sample.value;
}

void AddPageInfo(const MetricSample& sample, BrokerPageInfo& info) {
  if (sample.name == kStartTimeMetric) {
    constexpr double kMaxStartTimeSeconds = 1e12;
    info.start_time_ms =
        static_cast<int64_t>(std::min(sample.value.value_or(0), kMaxStartTimeSeconds) * 1000);
  } else if (sample.name == kGroupStartMetric) {
    constexpr double kMaxOffset = 9e18;
    const std::optional<int32_t> partition = PartitionLabel(sample);
    if (!partition || !sample.value || *sample.value > kMaxOffset) return;
    kafka::lag::TopicOffsets& offsets = info.start_offsets[std::string(sample.Label("consumergroup"))];
    offsets[std::string(sample.Label("topic"))][*partition] = static_cast<int64_t>(*sample.value);
  } else if (sample.name == kCoordinatorMetric) {
    info.has_complete_lag = true;
    info.partial_lag.clear();
  } else if (!info.has_complete_lag && !sample.labels.empty()) {
    auto& partitions = info.partial_lag[std::string(sample.Label("consumergroup"))];
    if (const auto partition = PartitionLabel(sample)) partitions.emplace(sample.Label("topic"), *partition);
  }
}

}  // namespace

bool IsKeyless(const KeylessPartitions& keyless, std::string_view topic, int32_t partitions) {
  const auto found = keyless.find(topic);
  if (found == keyless.end()) return false;
  int32_t next = 0;
  for (const auto& [partition, has_no_keys] : found->second) {
    if (partition != next++ || !has_no_keys) return false;
  }
  return next >= partitions;
}

TopicBytesReader::TopicBytesReader(StringMap<TopicBytes>* topics, BrokerPageInfo* info,
                                   KeylessPartitions* keyless)
    : parser_(WantedMetrics(info != nullptr, keyless != nullptr),
              [topics, info, keyless](const MetricSample& sample) {
                if (sample.name == kBytesInMetric || sample.name == kBytesOutMetric) {
                  AddTopicBytes(sample, *topics);
                } else if (sample.name == kPartitionKeysMetric) {
                  AddPartitionKeys(sample, *keyless);
                } else {
                  AddPageInfo(sample, *info);
                }
              }) {}

void TopicByteRates::Add(const std::string& name, int64_t time_ms, StringMap<TopicBytes> totals) {
  Broker& broker = brokers_[name];
  const double seconds = static_cast<double>(time_ms - broker.time_ms) / 1000.0;
  broker.rates.clear();
  if (broker.time_ms != 0 && seconds > 0) {
    for (const auto& [topic, now] : totals) {
      // A broker creates the counters of a topic with the first request, for example after a leader has
      // moved.
      const auto found = broker.totals.find(std::string_view(topic));
      const TopicBytes before = found == broker.totals.end() ? TopicBytes() : found->second;
      const double in = CounterIncrease(before.in, now.in);
      const double out = CounterIncrease(before.out, now.out);
      if (in > 0 || out > 0) broker.rates[topic] = {in / seconds, out / seconds};
    }
  }
  broker.time_ms = time_ms;
  broker.totals = std::move(totals);
}

void TopicByteRates::KeepOnly(const std::vector<std::string>& brokers) {
  absl::erase_if(brokers_,
                 [&](const auto& entry) { return std::ranges::find(brokers, entry.first) == brokers.end(); });
}

TopicBytes TopicByteRates::Of(std::string_view topic) const {
  TopicBytes sum;
  for (const auto& [name, broker] : brokers_) {
    const auto rate = broker.rates.find(topic);
    if (rate == broker.rates.end()) continue;
    sum.in += rate->second.in;
    sum.out += rate->second.out;
  }
  return sum;
}

}  // namespace dohle::reconcile
