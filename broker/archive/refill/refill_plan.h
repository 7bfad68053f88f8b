// Decides the next step that brings the log of an uncleanly elected leader up to the copy in the bucket. The caller
// performs the step, observes the log again, and repeats until nothing is left to do. The functions are pure.
//
// The log and the bucket are compared like two replicas. The one whose last record has the newer leader epoch
// wins. If the epochs are equal, the longer one wins.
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
    // Make the log empty at offset 0, because appending a compacted backup to it could bring deleted values
    // back.
    kRebuild,
    kCopyBackup,  // Append the backup's records in [offset, end).
  };

  Action action = Action::kNone;
  Offset offset{0};
  Offset end{0};

  friend bool operator==(const RefillStep&, const RefillStep&) = default;
};

// The two copies of a partition that the bucket can have, namely the chunks of tiered storage and the backup.
// They must come from a catalog that was refreshed after the election. If a copy does not exist or must be
// ignored, the caller passes an empty one.
struct BucketCopies {
  const ArchivedLog& archived;
  const BackupLog& backup;
  bool copying = false;  // True if the log already ends with records that were copied from this backup.
};

// Returns the epoch of the last record, or kNoLeaderEpoch if there is none.
LeaderEpoch LastEpochOf(const storage::ArchivedRange& copy);

RefillStep PlanRefill(const replica::ObservedLog& log, const BucketCopies& bucket);

}  // namespace dohle::archive
