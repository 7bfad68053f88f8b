// If the metadata of the selected restore point is unreadable, a partial restore can use the metadata of an
// earlier one instead. A single object holds all metadata of a restore point, so the loss of that object
// would otherwise make all its records unusable.
#pragma once

#include <vector>

#include "broker/archive/catalog/archived_metadata.h"
#include "broker/archive/history/history.h"

namespace dohle::archive {

struct OlderMetadata {
  int64_t time_ms = -1;  // The time of the last restore point that had this metadata.
  std::string bytes;
};

// Searches the restore points before `point`, newest first, and returns the first metadata that is readable.
// Returns kDataLoss if it finds none. It may run on any executor, and `history` must outlive the task.
env::Task<StatusOr<OlderMetadata>> ReadOlderMetadata(const History& history, RestorePoint point);

// Adapts the metadata `older`, which comes from an earlier restore point, to the restore point of `catalog`.
// Afterwards `older` has the topics that existed at that restore point, according to `lives`. Each topic has
// enough partitions for all its backups, and is tiered if it has chunks. A topic that `older` did not know
// gets unlimited retention. The function is pure.
void AdaptOlderMetadata(const Catalog& catalog, const std::vector<TopicLife>& lives, ArchivedMetadata& older);

}  // namespace dohle::archive
