// The values that the operator takes from the metrics page of a broker. The code does no I/O.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/container/node_hash_map.h"
#include "lib/base/string_map.h"
#include "lib/kafka/key_order.h"
#include "operator/reconcile/observe/scraping/metrics_parser.h"

namespace dohle::reconcile {

// The bytes that a broker has received from producers and sent to consumers.
struct ByteCounts {
  double in = 0;
  double out = 0;
};

// The sizes of the tiered partitions that a broker leads, in bytes. A field is unset if the page lacks it.
struct TieredSizes {
  std::optional<int64_t> remote;   // The records in the object store.
  std::optional<int64_t> backlog;  // The closed segments that are not uploaded.
};

// Holds the reports of one or all brokers about a topic that keeps the order of its keys (lib/kafka/key_order.h).
struct KeyOrderMeasurement {
  int32_t partitions = 0;  // The number of partitions that have reported their keys.
  std::array<int32_t, kafka::kPartitioners.size()> matching_keys = {};  // The index is the partitioner.
  int64_t late_records = 0;
  // After a topic has grown, brokers withhold a new partition from a consumer group until the group has read
  // the older records of the same keys. This maps the withheld partition and the group to the partition that
  // holds those older records.
  std::map<std::pair<int32_t, std::string>, int32_t> withheld;
  std::set<std::string> groups_without_offsets;
  std::set<std::string> producers_at_risk;  // See kafka::kProducerAtRiskMetric.
  std::set<std::string> late_producers;
};

// Holds a broker's report about the consumers of a topic that has grown (lib/kafka/growth_obstacle.h).
struct GrownTopicReaders {
  int32_t partitions_before = 0;
  std::map<std::string, std::map<int32_t, int64_t>> connections;  // The keys are a client and a partition.
};

// The state of one broker at one moment. Counters start at zero when the broker starts.
struct BrokerPage {
  struct Partition {
    ByteCounts bytes;
    bool keyless = false;  // True if the partition is known to have no record with a key.
  };
  // A sample can hold one of these for each pair of broker and topic, so the struct must stay small.
  struct Topic {
    ByteCounts bytes;
    std::map<int32_t, Partition> partitions;  // The partitions that the broker leads, by index.
    TieredSizes tiered;
    // The local bytes that are also in the object store, for each replica of a tiered topic, by index.
    std::map<int32_t, int64_t> uploaded_local_bytes;
  };
  struct Problem {
    std::string kind;
    std::string message;  // It is printable ASCII of a bounded length, so a status may contain it.
  };
  // Further topics on a page are ignored, which bounds the memory use.
  static constexpr size_t kMaxTopics = 100'000;
  // A process derives its start time from the boot time, which the kernel reports in whole seconds.
  static constexpr int64_t kStartTimeErrorMs = 1000;

  // The time when the process started, in milliseconds since the epoch, or 0 if it is unknown.
  int64_t start_time_ms = 0;
  size_t estimated_bytes = 0;  // The memory that the maps below take at most.
  // The totals of the broker. A field is unset if the page lacks it.
  std::optional<double> cpu_seconds, bytes_in, bytes_out;
  // The rate of each of these counters is the saturation of the resource, from 0 to 1.
  std::optional<double> processor_busy_seconds, disk_busy_seconds;
  // This is a node_hash_map to save memory. More than half of a hash table's slots can be empty, and here an
  // empty slot costs only one pointer.
  absl::node_hash_map<std::string, Topic, StringHash, StringEqual> topics;
  // The reports about the topics that keep the order of their keys, by topic.
  std::map<std::string, KeyOrderMeasurement, std::less<>> key_orders;
  std::map<std::string, GrownTopicReaders, std::less<>> grown_topics;
  // The positions of the groups that have not committed an offset, by group, topic and partition.
  StringMap<std::map<std::string, std::map<int32_t, int64_t>, std::less<>>> start_offsets;
  // `group_shards` is the number of partitions of __consumer_offsets. `loaded_group_shards` is the number of
  // them that this broker has loaded as a group coordinator. The page covers only the groups of those.
  int64_t group_shards = 0, loaded_group_shards = 0;
  bool has_damaged_replicas = false;
  // These are unset for a broker without object storage.
  TieredSizes tiered;
  std::optional<bool> object_storage_healthy;
  std::optional<Problem> object_storage_problem;  // The most severe problem.

  // Returns the values of a topic. They are zero if the page lacks the topic, because a broker creates the
  // counters of a topic only with the first request.
  const Topic& TopicOrEmpty(std::string_view name) const;
  // Returns false if the broker has restarted between this page and `other`.
  bool IsSameProcess(const BrokerPage& other) const;
};

// Returns a parser that fills in `page`, which must outlive it. It ignores lines that it does not understand.
MetricsParser BrokerPageParser(BrokerPage* page);

// Returns by how much a counter has risen. A counter that has decreased is assumed to have restarted at zero.
inline double CounterIncrease(double before, double now) { return now >= before ? now - before : now; }

}  // namespace dohle::reconcile
