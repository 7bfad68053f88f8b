// Bundles the services that a leader partition needs from the broker for replication. Each broker has one
// context, which must outlive its partitions.
#pragma once

#include <cstdint>
#include <functional>

#include "broker/replica/isr/isr_updates.h"
#include "broker/replica/isr/replication.h"
#include "lib/base/metrics.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"

namespace dohle::replica {

struct ReplicationContext {
  IsrUpdates* isr_updates = nullptr;  // If this is null, only the metadata changes ISRs.
  env::Executor* executor = nullptr;  // The executor that runs proposals. `isr_updates` requires it.
  const env::Clock* clock = nullptr;  // If this is null, the time stands still.
  // Returns the current state of a broker. It is called from any thread and within lanes.
  std::function<BrokerState(NodeId)> broker_state = [](NodeId) { return BrokerState(); };
  // Returns true if this broker may have lost its leaderships without learning of it, and must therefore refuse
  // an append to a replicated partition. Reads pass `acks_all` as true. It is called from any thread and within lanes.
  std::function<bool(bool acks_all)> may_be_deposed = [](bool) { return false; };
  // Returns true if this broker may have left an ISR without learning of it. It is called like `may_be_deposed`.
  std::function<bool()> may_be_outdated = [] { return false; };
  // Returns true if the metadata lists a loss of the partition that can include records of `epoch` or of
  // a later leader epoch. It is called like `may_be_deposed`.
  std::function<bool(const TopicId&, PartitionIndex, LeaderEpoch epoch)> has_loss_since =
      [](const TopicId&, PartitionIndex, LeaderEpoch) { return false; };
  int64_t max_lag_ms = 30'000;  // replica.lag.time.max.ms
  metrics::Counter isr_expands;
  metrics::Counter isr_shrinks;
  metrics::Counter failed_isr_updates;

  // Returns the monotonic time in milliseconds.
  int64_t NowMs() const { return clock == nullptr ? 0 : clock->Now().nanoseconds() / 1'000'000; }
};

}  // namespace dohle::replica
