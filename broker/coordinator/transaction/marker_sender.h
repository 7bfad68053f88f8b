// Delivers the markers of a transaction to the leaders of its partitions, and retries until all are written.
#pragma once

#include <optional>
#include <span>
#include <string_view>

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

enum class MarkerDelivery {
  kWritten,      // Every partition has the marker or no longer exists.
  kRejected,     // At least one partition will never accept the marker. All others have it.
  kInterrupted,  // The job's shard was unloaded, or the coordinator is stopping.
};

// Sends the markers of `job` until each one is written or is rejected because of its epochs, or until `stop` is
// signalled. Unlike Apache Kafka, it retries after all other errors, because the transactional id would otherwise
// be unusable until its coordinator moves. The arguments must outlive the task.
env::Task<MarkerDelivery> DeliverMarkers(const MarkerJob& job, MarkerTransport& transport,
                                         env::StopSignal& stop);

}  // namespace dohle::coordinator
