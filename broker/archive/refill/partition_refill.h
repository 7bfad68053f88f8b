// Appends the records that only the bucket has to one replica. The replica follows replica::kArchiveLeader, so records
// are appended and set aside by the same rules as on any follower.
//
// If the log needed records, those after the end of the copy are lost, and so are their markers:
// - An open transaction is committed if the bucket proves that outcome, and is otherwise aborted.
// - The leader forgets the idle producers. Their next sequence numbers would otherwise be fatal for some clients.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/archive/restore/backup_reader.h"
#include "broker/replica/partition/partition.h"

namespace dohle::archive {

// This file in the partition's directory holds the end offset of an unfinished refill as a decimal number. After a
// crash, it distinguishes a log whose transactions must still be ended from one that has never lost anything.
inline constexpr std::string_view kRefillFile = "dohle-refill";

// An object that stays missing or damaged for this long costs its own records, and no longer blocks the partition.
inline constexpr absl::Duration kLostObjectPatience = absl::Minutes(1);

struct RefillOptions {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  bool uses_backup = false;
  bool archive_is_damaged = false;  // If it is true, the local copies of adopted chunks are set aside.
  // Makes the checkpoints of the log directories durable, and returns whether that has succeeded. It may be null.
  std::function<env::Task<bool>()> write_checkpoints;
  // Receives each entry of RefillProgress::skipped before the log passes it, which requires a successful result. It
  // may be null.
  std::function<env::Task<Status>(Offset first, Offset end)> on_skip;
  // Runs when a changed log has reached RefillProgress::recovered_end. kRefillFile stays until it succeeds. It may be null.
  std::function<env::Task<Status>()> on_recovered;
};

// The state that the attempts of one leader epoch share.
struct RefillProgress {
  // The log end offset before the first change, or kNoOffset if the log has needed nothing.
  Offset own_end = kNoOffset;
  // The end of the recovered records, which is set on success. Any later records of the partition are lost.
  Offset recovered_end = kNoOffset;
  LeaderEpoch recovered_epoch = kNoLeaderEpoch;  // The epoch of the last recovered record, if there is one.
  // The first and the exclusive end offset of each range that was left empty, because its object is lost.
  std::vector<std::pair<Offset, Offset>> skipped;

  int64_t appends = 0;
  bool copying = false;  // See BucketCopies.
  std::set<std::string> lost_objects;
  // The object that was last found unusable, how often that has happened, and since when objects are failing.
  std::string failing_object;
  int failures = 0;
  env::MonotonicTime failing_since;
};

// Returns true if the replica is usable, and waits for its refill in `leader_epoch`.
env::Task<bool> FollowsArchive(replica::Partition& partition, LeaderEpoch leader_epoch);

// Returns OK when the log is flushed and has all records of `catalog`, which must have been refreshed after the
// election. It does not use the store if the log needs nothing. After an error, another call continues the work. It
// must run on the executor of `downloads`, and the references must outlive the task.
env::Task<Status> RefillPartition(replica::Partition& partition, const Catalog& catalog,
                                  const DownloadContext& downloads, const RefillOptions& options,
                                  RefillProgress& progress);

}  // namespace dohle::archive
