// The final check of a bucket that holds a backup.
#pragma once

#include "lib/object_store/sim/sim_bucket.h"
#include "tests/sim/client.h"

namespace dohle::sim::backups {

// Returns an error unless the points before the wall time `idle_since_ms` have expired, no deleted topic is
// archived, and the bucket has exactly the objects that the remaining points and the tiered topics need.
env::Task<Status> CheckNoLeaks(object_store::SimBucket* bucket, Client* client, int64_t idle_since_ms);

}  // namespace dohle::sim::backups
