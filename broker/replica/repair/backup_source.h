// Gives a repair the batches that only the continuous backup still has. broker/archive/refill provides them.
// While a tiered topic is being recalled, its uploaded segments count as a backup too.
#pragma once

#include <functional>
#include <string>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/task.h"

namespace dohle::replica {

class Partition;

struct BackedUpBatches {
  // Whole and verified batches, beginning with the one that contains the requested offset or follows it.
  std::string batches;
  // If there are batches, this is the offset up to which the backup has the same history as the replica. Otherwise,
  // the backup has no intact copy of the requested offsets below it. It is always above the first requested offset.
  Offset end{0};
  // True if there are no batches, and a working store has repeatedly failed to provide the offsets below `end`.
  bool unreadable = false;
  // True if that applies to the chunks of a topic that is being recalled, so that waiting for them is futile.
  bool uploads_are_lost = false;
};

// Reads the backup of a partition at the offset `from`. `until` is above `from`, and only limits an empty result.
// Returns kUnavailable if it is unknown what the backup has.
using BackupSource =
    std::function<env::Task<StatusOr<BackedUpBatches>>(Partition&, Offset from, Offset until)>;

}  // namespace dohle::replica
