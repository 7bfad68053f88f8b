// Describes the producers of one shard of the transaction coordinator, for the restore points of the backup.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::coordinator {

enum class ProducerSelection : uint8_t {
  kCommitting,  // The decision to commit is replicated, and some markers may be missing.
  kAll,         // The producer has a transactional id in the shard.
};

struct ShardProducers {
  PartitionIndex shard{0};  // The partition of __transaction_state.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  std::vector<ProducerId> producers;
};

}  // namespace dohle::coordinator
