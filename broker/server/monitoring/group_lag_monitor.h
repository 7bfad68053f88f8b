// Measures the lag of the groups that this broker coordinates, in all partitions that they consume. Each
// group has one coordinator, so the brokers of a cluster together publish each lag exactly once.
//
// Partitions that this broker leads are read directly. The others are read from their leaders over the
// inter-broker listener. Connections to other brokers are opened by the first measurement that needs them.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/monitoring/share_progress_reader.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"
#include "lib/kafka/lag/lag_meter.h"

namespace dohle::server {

// Returns the longest pause after the measurement `lag` with which the verdicts stay current. The pause is longer if all
// groups are stopped, or if the measurement is expensive. The function is pure.
absl::Duration PauseAfterMeasurement(const kafka::lag::LagSnapshot& lag);

class GroupLagMonitor {
 public:
  using Snapshot = std::shared_ptr<const kafka::lag::LagSnapshot>;

  // All arguments must outlive the monitor, and the monitor must outlive the environment's Stop(). If
  // `share_persister` is null, share groups have no start offsets.
  GroupLagMonitor(env::Env& env, const BrokerConfig& config, const metadata::MetadataCache& metadata,
                  const replica::PartitionRegistry& partitions, share::SharePersister* share_persister);

  // Returns the lag of `groups` in the topics of `image`. A share group needs only the keys of its
  // `share_progress`. Waits half a second at most for the share coordinators and as long for the leaders, and then
  // uses their last known values. Any executor may call it. During a measurement, it returns that
  // measurement's result, so that clients cannot multiply the work or delay a scrape.
  env::Task<Snapshot> Measure(metadata::ImagePtr image, std::vector<kafka::lag::ConsumerGroup> groups);

  // Returns the time until the pause after the latest measurement ends, or zero if it has ended. Must be called on the
  // environment's first executor.
  absl::Duration TimeUntilDue() const;

  // Returns the high watermark of each of the distinct `partitions`, or nullopt if its leader cannot be asked. Any
  // executor may call it at any time.
  env::Task<std::vector<std::optional<int64_t>>> ReadEndOffsets(std::vector<TopicPartition> partitions);

  // Returns the history of each partition of `topic` with the times on this broker's clock, or nothing if a leader cannot
  // be asked. Any executor may call it at any time.
  env::Task<std::vector<kafka::LogHistory>> ReadHistories(TopicId topic);

  // Permanently closes the connections to other brokers. Must be called on the environment's first executor.
  void Stop();

 private:
  class Reader;
  env::Task<Snapshot> MeasureOnFirstExecutor(metadata::ImagePtr image,
                                             std::vector<kafka::lag::ConsumerGroup> groups);

  env::Env& env_;
  const std::shared_ptr<Reader> reader_;
  std::optional<ShareProgressReader> share_progress_;
  kafka::lag::LagMeter meter_;
  bool measuring_ = false;
  env::MonotonicTime due_;
  std::vector<std::shared_ptr<env::OneShot<Snapshot>>> waiters_;  // They wait for the current measurement.
};

}  // namespace dohle::server
