// The clients that record the leaderships and the progress of the share group in the history. They must run on
// the first executor of their node, and their arguments must outlive them.
#pragma once

#include <cstdint>

#include "tests/sim/shares/workload.h"

namespace dohle::sim::shares {

// Keeps asking the broker with the node id `broker` which partitions it leads, and in which epochs. It never returns.
env::Task<void> WatchLeaderships(env::Env* env, ShareWorkload* workload, int32_t broker);

// Keeps asking for the start offset and the lag of every partition. It never returns.
env::Task<void> WatchProgress(env::Env* env, ShareWorkload* workload);

// Asks once for the start offset and the lag of every partition. Returns an error unless all of them were reported.
env::Task<Status> RecordProgress(Client* client, ShareWorkload* workload);

}  // namespace dohle::sim::shares
