// Substitutes the metadata of an earlier point if that of the selected point is unreadable. One object holds all
// metadata of a point, so its loss would otherwise make all records of that point unusable.
#pragma once

#include <vector>

#include "broker/archive/catalog/archived_metadata.h"
#include "broker/archive/history/history.h"

namespace dohle::archive {

struct OlderMetadata {
  int64_t time_ms = -1;  // The time of the last point that had this metadata.
  std::string bytes;
};

// Returns the newest readable metadata before that of `point`, or kDataLoss if the window has none. It may run on any
// executor, and `history` must outlive the task.
env::Task<StatusOr<OlderMetadata>> ReadOlderMetadata(const History& history, RestorePoint point);

// Makes the topics of `older` those that the point of `catalog` had according to `lives`. Each gets all partitions that
// have a backup, and is tiered if it has chunks. A topic that `older` lacks gets unlimited retention. The function is
// pure.
void AdaptOlderMetadata(const Catalog& catalog, const std::vector<TopicLife>& lives, ArchivedMetadata& older);

}  // namespace dohle::archive
