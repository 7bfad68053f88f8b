// Measures the lag of the groups that this broker coordinates, in all partitions that they consume. Each
// group has one coordinator, so the brokers of a cluster together publish each lag exactly once.
//
// Partitions that this broker leads are read directly. The others are read from their leaders over the
// inter-broker listener. Connections to other brokers are opened by the first measurement that needs them.
#pragma once

#include <memory>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/server/config/broker_config.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "lib/kafka/lag/lag_meter.h"

namespace dohle::server {

class GroupLagMonitor {
 public:
  using Snapshot = std::shared_ptr<const kafka::lag::LagSnapshot>;

  // All arguments must outlive the monitor, and the monitor must outlive the environment's Stop().
  GroupLagMonitor(env::Env& env, const BrokerConfig& config, const metadata::MetadataCache& metadata,
                  const replica::PartitionRegistry& partitions);

  // Returns the lag of `groups` in the topics of `image`. Waits for other brokers for half a second at most,
  // and then uses their last known values. Any executor may call it, but the calls must not overlap.
  env::Task<Snapshot> Measure(metadata::ImagePtr image, std::vector<kafka::lag::ConsumerGroup> groups);

  // Permanently closes the connections to other brokers. Must be called on the environment's first executor.
  void Stop();

 private:
  class Reader;

  env::Env& env_;
  const std::shared_ptr<Reader> reader_;
  kafka::lag::LagMeter meter_;
};

}  // namespace dohle::server
