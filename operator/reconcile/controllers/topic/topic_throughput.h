// Computes the throughput of each topic from repeated measurements. The class performs no I/O and is not
// thread-safe.
//
// For each topic, the class keeps running totals of records and bytes. Each measurement adds the increase of
// the partitions' high watermarks and of the brokers' byte counters. The rates are computed from these
// totals, so they are not disturbed when a partition changes its leader. The bytes that a broker handles
// between its last measurement and its shutdown are not counted.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/string_map.h"
#include "lib/kafka/lag/lag_snapshot.h"
#include "operator/reconcile/observe/scraping/cluster_sample.h"

namespace dohle::reconcile {

// A rate is the average over at least this time, once that much history exists.
inline constexpr int64_t kThroughputWindowMs = 15'000;

struct Throughput {
  double records_in = 0;
  double bytes_in = 0;
  double bytes_out = 0;
};

class TopicThroughput {
 public:
  // Adds a measurement of all topics and of the brokers that responded. Other topics are forgotten. `now_ms` is
  // the time of `topics` in milliseconds since the epoch. `sample` must be newer than the previous one.
  void Add(int64_t now_ms, const std::vector<kafka::lag::TopicBounds>& topics, const ClusterSample& sample);

  // Returns the rates per second, or nothing if the topic is unknown or there was only one measurement.
  std::optional<Throughput> Of(std::string_view topic) const;

 private:
  struct Sample {
    int64_t time_ms = 0;            // When the records were counted.
    env::MonotonicTime bytes_time;  // When the bytes were counted.
    Throughput total;
  };
  struct Topic {
    TopicId id;
    std::vector<std::optional<int64_t>> ends;  // The last known high watermark of each partition.
    Throughput total;
    std::vector<Sample> samples;
    std::vector<Sample> record_samples;  // Omits the measurements that briefly missed a partition.
    // The time of the last measurement in which the offsets of all partitions could be read.
    int64_t complete_ms = 0;
  };
  struct Broker {
    int64_t seen_ms = 0;
    std::shared_ptr<const BrokerPage> page;
  };

  void AddRecords(int64_t now_ms, const std::vector<kafka::lag::TopicBounds>& topics);
  void AddBytes(int64_t now_ms, const ClusterSample& sample);

  StringMap<Topic> topics_;
  StringMap<Broker> brokers_;  // The key is the host.
  std::optional<int64_t> first_ms_;
  std::optional<int64_t> previous_ms_;
  env::MonotonicTime previous_bytes_time_;
};

}  // namespace dohle::reconcile
