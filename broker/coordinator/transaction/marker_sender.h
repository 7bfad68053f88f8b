// Delivers the markers of a transaction to the leaders of its partitions, and retries until all are written.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "broker/coordinator/state/transaction_rules.h"
#include "broker/coordinator/transaction/marker_job.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

// One partition of a MarkerJob.
struct MarkerTarget {
  std::string_view topic;
  PartitionIndex partition;
  NodeId leader = kNoNode;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;  // The result of the last attempt.
};

// The interface through which the coordinator reaches the partition leaders. The methods are called from any
// executor, but never from inside a lane.
class MarkerTransport {
 public:
  virtual ~MarkerTransport() = default;
  // Returns the partition's leader, kNoNode if it has none, or nullopt if the partition does not exist.
  virtual std::optional<NodeId> LeaderOf(std::string_view topic, PartitionIndex partition) const = 0;
  // Makes one attempt to write the job's marker to `targets`, and sets their errors. The list is not empty, its
  // entries have the same leader, and those of one topic are adjacent. The method must not send the marker after
  // it has returned or after the job's shard was unloaded, because a late marker can end a later transaction.
  virtual env::Task<void> Write(const MarkerJob& job, std::span<MarkerTarget> targets) = 0;
};

// Returns true when every partition of `job` has the marker or no longer exists. Returns false if the job's
// shard is unloaded or `stop` is signalled before that. Unlike Apache Kafka, it never gives up after an error,
// because the transactional id would then be unusable until its coordinator moves. The arguments must outlive
// the task.
env::Task<bool> DeliverMarkers(const MarkerJob& job, MarkerTransport& transport, env::StopSignal& stop,
                               TransactionRules rules);

}  // namespace dohle::coordinator
