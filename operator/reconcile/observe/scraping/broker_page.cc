#include "operator/reconcile/observe/scraping/broker_page.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/numbers.h"
#include "lib/kafka/growth_obstacle.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kStartTimeMetric = "process_start_time_seconds";
constexpr std::string_view kCpuMetric = "process_cpu_seconds_total";
constexpr std::string_view kBusyMetric = "dohle_busy_seconds_total";
// A broker publishes these two for each topic, and without labels as totals.
constexpr std::string_view kBytesInMetric = "kafka_server_brokertopicmetrics_bytesin_total";
constexpr std::string_view kBytesOutMetric = "kafka_server_brokertopicmetrics_bytesout_total";
constexpr std::string_view kPartitionBytesInMetric = "dohle_partition_bytes_in_total";
constexpr std::string_view kPartitionBytesOutMetric = "dohle_partition_bytes_out_total";
constexpr std::string_view kPartitionKeysMetric = "dohle_partition_keys";
constexpr std::string_view kGroupStartMetric = "dohle_consumergroup_start_offset";
constexpr std::string_view kWithheldMetric = "dohle_consumergroup_withheld_partition";
constexpr std::string_view kReleasedMetric = "dohle_consumergroup_released_without_offset";
constexpr std::string_view kGroupShardsMetric = "dohle_group_coordinator_partitions";
constexpr std::string_view kLoadedShardMetric = "dohle_group_coordinator_partition_loaded";
constexpr std::string_view kRemoteBytesMetric = "kafka_server_brokertopicmetrics_remotelogsizebytes";
constexpr std::string_view kBacklogMetric = "kafka_server_brokertopicmetrics_remotecopylagbytes";
constexpr std::string_view kUploadedMetric = "dohle_partition_uploaded_local_bytes";
constexpr std::string_view kDamagedReplicasMetric = "dohle_log_damaged_replicas";
constexpr std::string_view kStoreCacheMetric = "dohle_object_storage_cache_bytes";
constexpr std::string_view kStoreHealthyMetric = "dohle_object_storage_healthy";
constexpr std::string_view kStoreProblemMetric = "dohle_object_storage_problem";

// These limits keep the conversions to integers defined.
constexpr double kMaxStartTimeSeconds = 1e12;
constexpr double kMaxStartOffset = 9e18;
constexpr double kMaxReportedBytes = 1e16;  // The sum over all brokers must fit too.
constexpr size_t kMaxProblemBytes = 800;

constexpr size_t kPageMapNodeBytes = 96;  // The estimated overhead of an entry in a map.

int64_t ReportedBytes(double value) { return static_cast<int64_t>(std::min(value, kMaxReportedBytes)); }

void AddToCount(double value, int64_t& count) { count = ReportedBytes(static_cast<double>(count) + value); }

void AddTieredSize(std::string_view metric, double value, TieredSizes& sizes) {
  if (metric == kRemoteBytesMetric) sizes.remote = ReportedBytes(value);
  if (metric == kBacklogMetric) sizes.backlog = ReportedBytes(value);
}

BrokerPage::Problem ProblemIn(const MetricSample& sample) {
  std::string message(sample.Label("message").substr(0, kMaxProblemBytes));
  std::ranges::replace_if(message, [](char c) { return c < ' ' || c > '~'; }, '?');
  return {std::string(sample.Label("kind")), std::move(message)};
}

// Ignores a sample that does not concern the order of keys.
void AddKeyOrderValue(const MetricSample& sample, const std::string& topic, int32_t partition,
                      BrokerPage& page) {
  // Only a topic with one of these metrics gets an entry.
  const auto order = [&]() -> KeyOrderMeasurement& {
    if (!page.key_orders.contains(topic))
      page.estimated_bytes += kPageMapNodeBytes + topic.size() + sizeof(KeyOrderMeasurement);
    return page.key_orders[topic];
  };
  // No useful value is larger, and the limit keeps the sums from overflowing.
  const auto value = static_cast<int32_t>(
      std::min<double>(sample.value.value_or(kafka::kKeysMismatch), kafka::kMaxOrderedPartitions));
  if (sample.name == kafka::kLateRecordsMetric) AddToCount(*sample.value, order().late_records);
  if (sample.name == kWithheldMetric)
    order().withheld[{partition, std::string(sample.Label("consumergroup"))}] = value;
  if (sample.name == kReleasedMetric) order().groups_without_offsets.emplace(sample.Label("consumergroup"));
  if (sample.name == kafka::kProducerAtRiskMetric)
    order().producers_at_risk.emplace(sample.Label("client_id"));
  if (sample.name == kafka::kLateProducerMetric) order().late_producers.emplace(sample.Label("client_id"));
  if (sample.name != kafka::kMatchingKeysMetric || order().partitions > kafka::kMaxOrderedPartitions) return;
  const std::optional<kafka::Partitioner> partitioner = kafka::ParsePartitioner(sample.Label("partitioner"));
  if (!partitioner) return;
  int32_t& keys = order().matching_keys[static_cast<size_t>(*partitioner)];
  keys = std::min(kafka::AddMatchingKeys(keys, value), kafka::kMaxOrderedPartitions);
  order().partitions += partitioner == kafka::kPartitioners.back();
}

void AddBrokerValue(std::string_view metric, double value, BrokerPage& page) {
  if (metric == kCpuMetric) page.cpu_seconds = value;
  if (metric == kDamagedReplicasMetric) page.has_damaged_replicas = value > 0;
  if (metric == kGroupShardsMetric) page.group_shards = ReportedBytes(value);
  if (metric == kBytesInMetric) page.bytes_in = value;
  if (metric == kBytesOutMetric) page.bytes_out = value;
  // While a broker starts, it publishes the metric of its object storage cache, but not yet the metric of the
  // store's health. It has found no problem at that point, so the store counts as healthy.
  if (metric == kStoreCacheMetric && !page.object_storage_healthy) page.object_storage_healthy = true;
  if (metric == kStoreHealthyMetric) page.object_storage_healthy = value > 0;
  AddTieredSize(metric, value, page.tiered);
  if (metric == kStartTimeMetric)
    page.start_time_ms = static_cast<int64_t>(std::min(value, kMaxStartTimeSeconds) * 1000);
}

void AddToPage(const MetricSample& sample, BrokerPage& page) {
  // The parser leaves a negative value unset. Only kMatchingKeysMetric has a meaningful negative value, which
  // is kKeysMismatch, so an unset value of that metric is read as a mismatch.
  const bool is_mismatch = !sample.value && sample.name == kafka::kMatchingKeysMetric;
  if (!sample.value && !is_mismatch) return;
  const double value = sample.value.value_or(kafka::kKeysMismatch);
  if (sample.labels.empty()) return AddBrokerValue(sample.name, value, page);
  if (sample.name == kBusyMetric && sample.Label("resource") == "processor")
    page.processor_busy_seconds = value;
  if (sample.name == kBusyMetric && sample.Label("resource") == "disk") page.disk_busy_seconds = value;
  if (sample.name == kLoadedShardMetric) ++page.loaded_group_shards;
  // The broker lists the most severe problem first.
  if (sample.name == kStoreProblemMetric && value > 0 && !page.object_storage_problem)
    page.object_storage_problem = ProblemIn(sample);

  const std::string name(sample.Label("topic"));
  if (name.empty() || (page.topics.size() >= BrokerPage::kMaxTopics && !page.topics.contains(name))) return;
  constexpr size_t kAllocationBytes = 16;
  if (!page.topics.contains(name))
    page.estimated_bytes += kAllocationBytes + sizeof(std::string) + name.size() + sizeof(BrokerPage::Topic);
  const size_t group = sample.Label("consumergroup").size();
  if (group > 0 || sample.name == kGroupStartMetric || sample.name == kWithheldMetric)
    page.estimated_bytes += 3 * kPageMapNodeBytes + group + name.size();
  const size_t client = sample.Label("client_id").size();
  if (client > 0 || sample.name == kafka::kPartitionsBeforeGrowthMetric ||
      sample.name == kafka::kPartitionReadersMetric)
    page.estimated_bytes += 3 * kPageMapNodeBytes + client + name.size();
  if (sample.name == kafka::kPartitionsBeforeGrowthMetric)
    page.grown_topics[name].partitions_before = static_cast<int32_t>(std::min<double>(value, INT32_MAX));
  const size_t slots = page.topics.capacity();
  BrokerPage::Topic& topic = page.topics[name];
  page.estimated_bytes += (page.topics.capacity() - slots) * (sizeof(void*) + 1);
  if (sample.name == kBytesInMetric) topic.bytes.in = value;
  if (sample.name == kBytesOutMetric) topic.bytes.out = value;
  AddTieredSize(sample.name, value, topic.tiered);

  int32_t index = 0;
  if (!absl::SimpleAtoi(std::string(sample.Label("partition")), &index) || index < 0) return;
  const size_t nodes = topic.partitions.size() + topic.uploaded_local_bytes.size();
  if (sample.name == kPartitionBytesInMetric) topic.partitions[index].bytes.in = value;
  if (sample.name == kPartitionBytesOutMetric) topic.partitions[index].bytes.out = value;
  if (sample.name == kPartitionKeysMetric) topic.partitions[index].keyless = value == 0;
  if (sample.name == kUploadedMetric) topic.uploaded_local_bytes[index] = ReportedBytes(value);
  page.estimated_bytes +=
      kPageMapNodeBytes * (topic.partitions.size() + topic.uploaded_local_bytes.size() - nodes);
  AddKeyOrderValue(sample, name, index, page);
  if (sample.name == kafka::kPartitionReadersMetric)
    page.grown_topics[name].connections[std::string(sample.Label("client_id"))][index] =
        static_cast<int32_t>(std::min<double>(value, INT32_MAX));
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
  return MetricsParser({kStartTimeMetric,
                        kCpuMetric,
                        kBusyMetric,
                        kBytesInMetric,
                        kBytesOutMetric,
                        kPartitionBytesInMetric,
                        kPartitionBytesOutMetric,
                        kPartitionKeysMetric,
                        kGroupStartMetric,
                        kRemoteBytesMetric,
                        kBacklogMetric,
                        kUploadedMetric,
                        kDamagedReplicasMetric,
                        kStoreCacheMetric,
                        kStoreHealthyMetric,
                        kStoreProblemMetric,
                        kWithheldMetric,
                        kReleasedMetric,
                        kGroupShardsMetric,
                        kLoadedShardMetric,
                        kafka::kMatchingKeysMetric,
                        kafka::kProducerAtRiskMetric,
                        kafka::kLateProducerMetric,
                        kafka::kLateRecordsMetric,
                        kafka::kPartitionsBeforeGrowthMetric,
                        kafka::kPartitionReadersMetric},
                       [page](const MetricSample& sample) { AddToPage(sample, *page); });
}

}  // namespace dohle::reconcile
