// Checks the guarantees of share groups. The functions are pure.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/scenario.h"
#include "tests/sim/shares/history.h"

namespace dohle::sim::shares {

// A broker can act on a fetch for this long after the consumer has given up, because a network partition holds
// the request back, and the share partition may then have to be loaded.
inline constexpr absl::Duration kFetchOutlivesConsumer = absl::Seconds(15);

struct Findings {
  std::vector<std::string> violations;
  QueueCounts counts;
};

// Returns the violations that the workload has recorded, and the first violation of each of these rules for
// each partition:
//  - Every delivered record was produced at that offset and is visible, and its delivery count is within the limit.
//  - No two consumers hold a record at once. A consumer counts as a holder only while its lock cannot have
//    expired, its session cannot have ended, and its broker is known to lead in one epoch.
//  - No fetch that was sent after a confirmed verdict delivers the record. The only exception is a fetch from a
//    leader that the confirming broker has replaced, because a deposed leader cannot know of the verdict.
//  - Every required record has a verdict, or may have been delivered as often as the limit allows. Unless
//    `drained` is true, this applies only to the records that the group's start offset has passed.
Findings CheckShareHistory(const ShareHistory& history, bool drained);

// Returns an empty string if the latest progress of every partition has no lag, and if its start offset is
// beyond all required records. Otherwise it describes one partition with a backlog.
std::string FindBacklog(const ShareHistory& history);

}  // namespace dohle::sim::shares
