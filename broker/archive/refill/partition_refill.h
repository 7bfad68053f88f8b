// Performs the refill of one partition. After an unclean election, the bucket can have committed records that
// the new leader lacks, and the refill appends them to the leader's log. Meanwhile the replica acts as a
// follower of the pseudo-leader replica::kArchiveLeader, so records are appended and set aside by the same
// rules as on any follower.
//
// If the log lacked records, it may also have lost records that were never uploaded, including transaction
// markers. The refill therefore ends with two more steps:
// - Each open transaction is committed if the bucket proves that outcome, and is otherwise aborted.
// - The leader forgets the idle producers. Their next batches would otherwise seem to skip sequence numbers,
//   which is a fatal error for some clients.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/archive/restore/backup_reader.h"
#include "broker/replica/partition/partition.h"

namespace dohle::archive {

// This file exists in the partition's directory while the leader is copying records from the bucket. It holds
// the offset at which that refill will end, as a decimal number. If the broker crashes after copying the last
// record, only this file shows that the open transactions must still be ended.
inline constexpr std::string_view kRefillFile = "dohle-refill";

// If an object stays missing or damaged for this long, the refill gives up the records in that object and
// continues, so that the partition becomes available again.
inline constexpr absl::Duration kLostObjectPatience = absl::Minutes(1);

struct RefillOptions {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  bool uses_backup = false;
  // When a tiered log is made to start after the chunks, its local segments are normally deleted. If this is
  // true, they are set aside instead, because they may be the only intact copy.
  bool archive_is_damaged = false;
  // Makes the checkpoints of the log directories durable, and returns whether that has succeeded. It may be null.
  std::function<env::Task<bool>()> write_checkpoints;
  // Is called before the refill skips the offsets [first, end), whose object is lost. The offsets are skipped
  // only if the call succeeds. The function may be null.
  std::function<env::Task<Status>(Offset first, Offset end)> on_skip;
  // Is called when the refill has changed the log and has recovered all records that it can get, so that
  // RefillProgress::recovered_end is set. The refill does not finish, and kRefillFile stays, until the call
  // has succeeded. The function may be null.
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
  // The object that was last found unusable, and the number of attempts that have failed on it.
  // `failing_since` is the start of the wait for kLostObjectPatience, which consecutive lost objects share.
  std::string failing_object;
  int failures = 0;
  env::MonotonicTime failing_since;
};

// Returns true if the replica is usable, and waits for its refill in `leader_epoch`.
env::Task<bool> FollowsArchive(replica::Partition& partition, LeaderEpoch leader_epoch);

// Appends the records that `catalog` has for `partition` and that its log lacks. Returns OK when the log has
// them all and is flushed. `catalog` must have been refreshed after the election. If the log lacks nothing,
// the function does not contact the store. After an error, another call with the same `progress` continues
// the work. The task must run on the executor of `downloads`, and the references must outlive it.
env::Task<Status> RefillPartition(replica::Partition& partition, const Catalog& catalog,
                                  const DownloadContext& downloads, const RefillOptions& options,
                                  RefillProgress& progress);

}  // namespace dohle::archive
