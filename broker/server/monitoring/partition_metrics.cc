#include "broker/server/monitoring/partition_metrics.h"

#include <algorithm>
#include <cmath>

#include "broker/server/metrics/catalogue.h"
#include "lib/kafka/min_in_sync.h"

namespace dohle::server {
namespace {

using metrics::Exposition;

constexpr int64_t kLateTransactionMarginMs = 5 * 60'000;  // This is the value in Apache Kafka (KIP-664).

// A replica with its state in the metadata. The fields keep their defaults if the topic has just been deleted.
struct ReplicaRow {
  const PartitionSample& local;
  std::string index;  // The partition's index is formatted only once for all of its series.
  int32_t partitions_of_topic = 0;
  NodeId leader = kNoNode;
  bool leader_is_preferred = false;
  bool reassigning = false;
  int64_t replicas = 0;
  int64_t replication_factor = 0;  // It excludes the replicas that a reassignment is adding.
  int64_t in_sync = 0;
  int64_t min_in_sync = local.min_insync_replicas;

  const std::string& topic() const { return local.partition.topic; }
};

ReplicaRow MakeReplicaRow(const PartitionSample& sample, const metadata::MetadataImage& image) {
  ReplicaRow row{sample, std::to_string(sample.partition.partition.value())};
  const metadata::TopicImage* topic = image.topics.Find(sample.topic_id);
  const auto* registration = topic == nullptr ? nullptr : topic->Partition(sample.partition.partition);
  if (registration == nullptr) return row;
  row.partitions_of_topic = topic->partition_count();
  row.leader = registration->leader;
  row.leader_is_preferred = registration->leader == registration->preferred_leader();
  row.reassigning = !registration->adding_replicas.empty() || !registration->removing_replicas.empty();
  row.replicas = std::ssize(registration->replicas);
  const int32_t established =
      kafka::CountEstablishedReplicas(registration->replicas, registration->adding_replicas);
  row.replication_factor = established;
  row.in_sync = std::ssize(registration->isr);
  row.min_in_sync = kafka::EffectiveMinInSync(sample.min_insync_replicas, established);
  return row;
}

using Row = const ReplicaRow&;
using RowValue = absl::FunctionRef<int64_t(Row)>;

bool UnderReplicated(Row row) { return row.in_sync < row.replication_factor; }
bool UnderMinIsr(Row row) { return row.in_sync < row.min_in_sync; }
bool AtMinIsr(Row row) { return row.in_sync == row.min_in_sync; }

// Writes metric families whose values come from the same replicas.
struct ReplicaRows {
  Exposition& out;
  std::span<const ReplicaRow> rows;

  void WriteEach(std::string_view name, RowValue value) const {
    BeginFamily(out, name);
    for (Row row : rows) out.Sample({{"topic", row.topic()}, {"partition", row.index}}, value(row));
  }
  // Skips the replicas that have no value. The values are rounded up, because Prometheus compresses changing
  // fractions poorly.
  void WriteRounded(std::string_view name, absl::FunctionRef<std::optional<double>(Row)> value) const {
    BeginFamily(out, name);
    for (Row row : rows) {
      if (const std::optional<double> exact = value(row))
        out.Sample({{"topic", row.topic()}, {"partition", row.index}}, std::ceil(*exact));
    }
  }
  void WriteSum(std::string_view name, RowValue value) const {
    int64_t sum = 0;
    for (Row row : rows) sum += value(row);
    WriteMetric(out, name, sum);
  }
};

void WriteAllReplicas(const ReplicaRows& all) {
  WriteMetric(all.out, "kafka_server_replicamanager_partitioncount", all.rows.size());
  all.WriteSum("kafka_server_replicamanager_offlinereplicacount", [](Row r) { return r.local.offline; });
  all.WriteSum("kafka_server_replicamanager_produceridcount", [](Row r) { return r.local.producer_ids; });
  all.WriteEach("kafka_log_log_logendoffset", [](Row r) { return r.local.log_end_offset.value(); });
  all.WriteEach("kafka_log_log_logstartoffset", [](Row r) { return r.local.log_start_offset.value(); });
  all.WriteEach("kafka_log_log_numlogsegments", [](Row r) { return r.local.segment_count; });
  all.WriteEach("kafka_log_log_size", [](Row r) { return r.local.size_bytes; });
}

void WriteKeyOrder(const ReplicaRows& led) {
  BeginFamily(led.out, kafka::kMatchingKeysMetric);
  for (Row row : led.rows) {
    for (size_t i = 0; row.local.key_order.has_value() && i < kafka::kPartitioners.size(); ++i) {
      led.out.Sample({{"topic", row.topic()},
                      {"partition", row.index},
                      {"partitioner", kafka::Name(kafka::kPartitioners[i])}},
                     int64_t{row.local.key_order->matching_keys[i]});
    }
  }
}

// A former leader reports these too, so that an election does not change the result for the whole topic.
void WriteKeyedProducers(std::span<const PartitionSample> samples, Exposition& out) {
  BeginFamily(out, kafka::kLateRecordsMetric);
  for (const PartitionSample& sample : samples) {
    if (!sample.key_order.has_value()) continue;
    out.Sample({{"topic", sample.partition.topic},
                {"partition", std::to_string(sample.partition.partition.value())}},
               sample.key_order->late_records);
  }
  const auto write = [&](std::string_view metric,
                         std::vector<std::string> replica::KeyStatistics::* producers) {
    BeginFamily(out, metric);
    for (const PartitionSample& sample : samples) {
      if (!sample.key_order.has_value()) continue;
      const std::string index = std::to_string(sample.partition.partition.value());
      for (const std::string& client : (*sample.key_order).*producers)
        out.Sample({{"topic", sample.partition.topic}, {"partition", index}, {"client_id", client}},
                   int64_t{1});
    }
  };
  write(kafka::kLateProducerMetric, &replica::KeyStatistics::late_producers);
  write(kafka::kProducerAtRiskMetric, &replica::KeyStatistics::producers_at_risk);
}

void WriteTraffic(const ReplicaRows& led) {
  led.WriteEach("dohle_partition_bytes_in_total", [](Row r) { return r.local.bytes_in; });
  led.WriteEach("dohle_partition_bytes_out_total", [](Row r) { return r.local.bytes_out; });
  led.WriteEach("dohle_partition_keys", [](Row r) { return r.local.has_keys ? int{*r.local.has_keys} : -1; });
  WriteKeyOrder(led);
}

void WriteLeaders(const ReplicaRows& led, int64_t late_before_ms) {
  WriteMetric(led.out, "kafka_server_replicamanager_leadercount", led.rows.size());
  led.WriteSum("kafka_server_replicamanager_atminisrpartitioncount", AtMinIsr);
  led.WriteSum("kafka_server_replicamanager_partitionswithlatetransactionscount", [&](Row r) {
    return r.local.oldest_transaction_timestamp_ms.value_or(INT64_MAX) < late_before_ms;
  });
  led.WriteSum("kafka_server_replicamanager_reassigningpartitions", [](Row r) { return r.reassigning; });
  led.WriteSum("kafka_server_replicamanager_underminisrpartitioncount", UnderMinIsr);
  led.WriteSum("kafka_server_replicamanager_underreplicatedpartitions", UnderReplicated);
  WriteTraffic(led);
  led.WriteEach("kafka_cluster_partition_atminisr", AtMinIsr);
  led.WriteEach("kafka_cluster_partition_insyncreplicascount", [](Row r) { return r.in_sync; });
  led.WriteEach("kafka_cluster_partition_laststableoffsetlag",
                [](Row r) { return r.local.high_watermark - r.local.last_stable_offset; });
  led.WriteEach("kafka_cluster_partition_replicascount", [](Row r) { return r.replication_factor; });
  led.WriteEach("kafka_cluster_partition_underminisr", UnderMinIsr);
  led.WriteEach("kafka_cluster_partition_underreplicated", UnderReplicated);
  led.WriteEach("kafka_topic_partition_current_offset", [](Row r) { return r.local.high_watermark.value(); });
  led.WriteEach("kafka_topic_partition_in_sync_replica", [](Row r) { return r.in_sync; });
  led.WriteEach("kafka_topic_partition_leader", [](Row r) { return r.leader.value(); });
  led.WriteEach("kafka_topic_partition_leader_is_preferred", [](Row r) { return r.leader_is_preferred; });
  led.WriteEach("kafka_topic_partition_oldest_offset",
                [](Row r) { return r.local.log_start_offset.value(); });
  led.WriteEach("kafka_topic_partition_replicas", [](Row r) { return r.replicas; });
  led.WriteEach("kafka_topic_partition_under_replicated_partition",
                [](Row r) { return r.in_sync < r.replicas; });
  BeginFamily(led.out, "kafka_topic_partitions");
  for (Row row : led.rows) {
    if (row.index == "0") led.out.Sample({{"topic", row.topic()}}, int64_t{row.partitions_of_topic});
  }
}

void WriteRetention(const ReplicaRows& led, int64_t now_ms) {
  led.WriteRounded("dohle_partition_retention_headroom_records",
                   [](Row r) { return r.local.retention.records; });
  led.WriteRounded("dohle_partition_retention_headroom_seconds", [&](Row r) -> std::optional<double> {
    if (!r.local.retention.expiry_time_seconds) return std::nullopt;
    return std::max(*r.local.retention.expiry_time_seconds - static_cast<double>(now_ms) / 1000, 0.0);
  });
  led.WriteRounded("dohle_partition_retention_limit_records",
                   [](Row r) { return r.local.retention.limit_records; });
  BeginFamily(led.out, "dohle_topic_retention_seconds");
  std::string_view previous;
  for (Row row : led.rows) {
    if (!row.local.retention.limit_seconds || row.topic() == previous) continue;
    led.out.Sample({{"topic", row.topic()}}, *row.local.retention.limit_seconds);
    previous = row.topic();
  }
}

}  // namespace

void WritePartitionTraffic(std::span<const PartitionSample> samples, Exposition& out) {
  std::vector<ReplicaRow> led;
  for (const PartitionSample& sample : samples) {
    if (sample.leader) led.push_back({sample, std::to_string(sample.partition.partition.value())});
  }
  WriteTraffic({out, led});
  WriteKeyedProducers(samples, out);
}

void WritePartitionMetrics(std::span<const PartitionSample> samples, const metadata::MetadataImage& image,
                           int64_t now_ms, int64_t max_transaction_ms, Exposition& out) {
  std::vector<ReplicaRow> all;
  std::vector<ReplicaRow> led;
  all.reserve(samples.size());
  for (const PartitionSample& sample : samples) {
    all.push_back(MakeReplicaRow(sample, image));
    if (sample.leader) led.push_back(all.back());
  }
  WriteAllReplicas({out, all});
  WriteLeaders({out, led}, now_ms - max_transaction_ms - kLateTransactionMarginMs);
  WriteRetention({out, led}, now_ms);
  WriteKeyedProducers(samples, out);
}

}  // namespace dohle::server
