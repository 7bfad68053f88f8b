// Reads the records of which a leader does not know whether they have keys (see storage/key_tracker.h).
#pragma once

#include "broker/replica/partition/io_throttle.h"
#include "broker/replica/partition/partition.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/task.h"

namespace dohle::replica {

// Checks about 1 MiB of the oldest unchecked records, and charges their decompressed size to `throttle`. Returns
// false if it made no progress, because the answer is known, the replica does not lead, the topic is compacted,
// or the records cannot be read. The caller must hold no lane.
env::Task<bool> ScanForKeys(Partition& partition, env::BlockingPool& pool, IoThrottle& throttle);

}  // namespace dohle::replica
