// Describes the markers that end one transaction. A shard creates the job, and marker_sender.h performs it.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "broker/coordinator/transaction/transaction_state.h"
#include "lib/kafka/transaction_marker.h"

namespace dohle::coordinator {

// Becomes true when a shard is unloaded. Any thread may read it.
using UnloadedFlag = std::shared_ptr<const std::atomic<bool>>;

struct MarkerJob {
  // The partition of __transaction_state that stores the id. The id's hash can point to another one, because
  // partitions may have been added to that topic.
  PartitionIndex shard;
  std::string transactional_id;
  kafka::TransactionMarker marker;
  PartitionSet partitions;
  // Once this flag is set, no further marker may be sent and the result must be ignored. The next coordinator
  // sends all markers again.
  UnloadedFlag unloaded;
};

}  // namespace dohle::coordinator
