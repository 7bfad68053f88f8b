// Destroys every replica of a partition, and checks that it continues from the bucket.
#pragma once

#include "tests/sim/client.h"
#include "tests/sim/cluster.h"
#include "tests/sim/faults.h"

namespace dohle::sim {

// Creates a topic, fills it, destroys its replicas, and finally deletes it. It returns an error unless each record that
// the bucket held is served at its offset afterwards, and no write has got such an offset.
//
// Either the only replica loses its disk, or all nodes lose the partition's directory. The other topics lose no
// record, but they can have unclean elections. The other faults must have ended, and the bucket is healthy afterwards.
Status LoseAllReplicas(Cluster& cluster, Client& client, Faults& faults, Xoshiro& random, bool tiered);

}  // namespace dohle::sim
