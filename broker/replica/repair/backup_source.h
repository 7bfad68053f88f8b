// Defines the interface through which a repair reads batches from the continuous backup when no replica has
// them. broker/archive/refill implements it. While a tiered topic is being recalled, which means copied back
// to the brokers' disks, its uploaded segments count as a backup too.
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
  // If `batches` is not empty, the backup has the same history as the replica up to this offset. If `batches`
  // is empty, the backup has no intact copy of the records from the requested offset up to this one. In both
  // cases, the value is above the requested offset.
  Offset end{0};
  // True if `batches` is empty because the objects for the offsets below `end` have repeatedly been
  // unreadable, although the object store works otherwise.
  bool unreadable = false;
  // True if the unreadable objects are the uploaded segments of a tiered topic that is being recalled. The
  // repair then need not wait for tiered storage to provide the records.
  bool uploads_are_lost = false;
};

// Reads the backup of a partition, starting at the offset `from`. `until` must be above `from`. It does not
// limit the batches, but only BackedUpBatches::end of a result without batches. Returns kUnavailable if the
// content of the backup cannot be determined now.
using BackupSource =
    std::function<env::Task<StatusOr<BackedUpBatches>>(Partition&, Offset from, Offset until)>;

}  // namespace dohle::replica
