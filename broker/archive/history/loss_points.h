// Finds the last restore point that has the records of a loss (see lib/kafka/loss.h). It only reads the store.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "broker/archive/history/history.h"
#include "lib/kafka/loss.h"

namespace dohle::archive {

// Returns the offset below which `backup` has the records of `loss`, or kNoOffset if it has none of them. Records that
// a later leader has written at the same offsets do not count. The function is pure.
Offset EndOfLostRecords(const BackupLog& backup, const kafka::Loss& loss);

// Returns a point for the id of each of the `losses`. Its sequence is -1 if no point was found. Among the points with
// the same records, one that covers the partition is preferred, because it can be restored without further consent.
//
// Each candidate costs a replay of the journal, so the search goes back from the time of the loss in growing steps. It
// can therefore miss records that the backup had only for a short time, long before the loss was found. It skips
// damaged points, and returns the other errors of the store. `history` must outlive the task.
env::Task<StatusOr<std::map<std::string, kafka::Loss::RestorePoint>>> FindRestorePoints(
    const History& history, std::vector<kafka::Loss> losses);

}  // namespace dohle::archive
