// Measures consumer lag. The meter reads the bounds and the history of each partition from its leader. It then
// reads the oldest unread record of each group, to skip transaction markers and to learn the record's timestamp.
// LagTracker computes the result.
//
// The cost is bounded. A record is read only when a group's position has changed, or once a minute, and the
// meter reads about 1 MiB of records per second from each leader at most. Records beyond that budget are read by
// later measurements, and the affected partitions are marked as stale until then.
//
// A meter must be used on one executor, and its measurements must not overlap.
#pragma once

#include <memory>
#include <vector>

#include "absl/time/time.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "lib/kafka/lag/lag_snapshot.h"
#include "lib/kafka/lag/lag_tracker.h"
#include "lib/kafka/lag/log_reader.h"

namespace dohle::kafka::lag {

class LagMeter {
 public:
  // `clock` must outlive all reads that the meter starts. The meter itself may be destroyed before they end.
  explicit LagMeter(const env::Clock& clock);

  // Returns the lag of `groups` in `topics`. The caller must obtain the committed offsets before this call,
  // so that no group appears to be ahead of a partition.
  //
  // All leaders are read concurrently. After `timeout`, the function returns the last known values for the
  // leaders that have not responded. Those reads continue in the background and keep `reader` alive.
  // Later measurements skip such a leader until its reads have finished.
  env::Task<std::shared_ptr<const LagSnapshot>> Measure(std::shared_ptr<LogReader> reader,
                                                        std::vector<TopicLeaders> topics,
                                                        std::vector<ConsumerGroup> groups,
                                                        absl::Duration timeout);

 private:
  struct State;
  struct Round;
  static env::Task<void> ReadLeader(std::shared_ptr<Round> round, NodeId leader,
                                    std::vector<TopicPartition> partitions);
  static env::Task<void> Search(Round* round, NodeId leader, std::vector<RecordSearch> searches);

  const std::shared_ptr<State> state_;
};

}  // namespace dohle::kafka::lag
