// Groups brokers into "waves" that can safely restart at the same time, using as few waves as possible.
//
// Two brokers conflict if some partition needs one of them while the other is down. The waves are the colours
// of a greedy colouring of this conflict graph. The colouring is improved by repeating it with the vertices
// ordered by colour (iterated greedy colouring), which never increases the number of colours. This is only
// a search, and plan/safety.h checks its result.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

struct Wave {
  // The brokers in ascending order, except that the `last` broker is at the end. The list is empty if no
  // broker may restart now.
  std::vector<NodeId> brokers;
  std::string reason;      // The reason why these brokers were chosen, or why none could be.
  size_t waves_after = 0;  // The estimated number of waves after this one.
};

// Returns the next wave, which has at most `width` of the `candidates`. `width` must be at least 1, and the
// candidates must be distinct. If `last` is a candidate, it is placed in the final wave.
//
// While a wave is down, each partition keeps at least min.insync.replicas in-sync replicas, and the quorum
// keeps a majority of caught-up voters. That is impossible for a partition with no in-sync replica to spare,
// and for a quorum of one or two voters, so the affected brokers restart alone. If the quorum can spare no
// voter because one of them lags, no caught-up voter restarts.
//
// The function does not wait for lagging replicas of a partition. The caller must do that before it restarts
// serving brokers, or a partition may needlessly fall below min.insync.replicas.
//
// The function is pure. It takes about 10 ms for 100 brokers and 100,000 partitions.
Wave NextWave(const Topology& topology, const std::vector<NodeId>& candidates, size_t width,
              NodeId last = kNoNode);

}  // namespace dohle::reconcile
