// Decides the next step that brings the log of an uncleanly elected leader up to the copy in the bucket. The caller
// performs the step, observes the log again, and repeats until nothing is left to do. The functions are pure.
//
// The bucket is compared like a replica in an election. The copy whose last record has the newer leader epoch wins,
// and the longer one wins within an epoch.
#pragma once

#include <cstdint>

#include "broker/archive/catalog/catalog.h"
#include "broker/replica/tiered/tiered_log.h"

namespace dohle::archive {

struct RefillStep {
  enum class Action : uint8_t {
    kNone,
    kTruncate,     // Set the local records from `offset` on aside, because a later leader has replaced them.
    kDiscard,      // Set all local records aside, and make the log empty at offset 0.
    kAdoptChunks,  // Replace the log with the remote records in [offset, end).
    kRebuild,      // Make the log empty at offset 0, because a compacted backup cannot continue it.
    kCopyBackup,   // Append the backup's records in [offset, end).
  };

  Action action = Action::kNone;
  Offset offset{0};
  Offset end{0};

  friend bool operator==(const RefillStep&, const RefillStep&) = default;
};

// The copies of one partition in a catalog that was refreshed after the election. A default value stands for a copy
// that does not exist or does not count.
struct BucketCopies {
  const ArchivedLog& archived;
  const BackupLog& backup;
  bool copying = false;  // True if the log already ends with records that were copied from this backup.
};

// Returns the epoch of the last record, or kNoLeaderEpoch if there is none.
LeaderEpoch LastEpochOf(const storage::ArchivedRange& copy);

RefillStep PlanRefill(const replica::ObservedLog& log, const BucketCopies& bucket);

}  // namespace dohle::archive
