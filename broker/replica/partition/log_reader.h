// Reads the log of a partition for a Fetch request. It detects diverging followers, limits consumers to
// committed records, and keeps readers away from damage that is being repaired. The functions keep no state.
#pragma once

#include "broker/replica/partition/replica_role.h"

namespace dohle::replica {

// Describes the follower that sent a Fetch request.
struct FetchingFollower {
  FollowerFetch fetch;  // Its fetch offset is ignored, because FetchOptions::offset is used.
  // True if the leader should update the follower's state. It is false when a long poll reads again, because
  // the follower's offset was already recorded.
  bool update_follower_state = true;
  // True if the replication quota is exhausted (see ReplicationQuota). A follower that is outside the ISR
  // then receives neither records nor notifications.
  bool throttled = false;
};

struct FetchOptions {
  Offset offset{0};
  uint64_t max_bytes = 0;
  bool min_one_batch = false;
  bool read_committed = false;
  LeaderEpoch current_leader_epoch = kNoLeaderEpoch;  // -1 if the client does not know it (KIP-320).
  LeaderEpoch last_fetched_epoch = kNoLeaderEpoch;    // It is used to detect divergence (KIP-595).
  bool only_from_leader = true;                       // If false, a follower may serve the fetch (KIP-392).
  // This is set if the fetch comes from a follower, which reads up to the log end and not only up to the high
  // watermark.
  std::optional<FetchingFollower> follower;
  // True if the request has Kafka's debugging replica id, which other brokers use to fetch batches for a
  // repair (see PeerReader). Such a caller needs to know what this replica contains right now, so the fetch
  // differs from a consumer's in four ways:
  // - It is never asked to retry while a repair is pending. A corrupt batch or a lost segment fails with
  //   kDataLoss. Any other gap or a batch with an unexpected leader epoch is served as it is stored.
  // - An offset outside the local log fails with OFFSET_OUT_OF_RANGE even on a follower.
  // - Repeating it does not trigger a verification of the log.
  // - If it sets `last_fetched_epoch`, it reads up to the log end, and skips lost segments.
  bool from_debugging_replica = false;
  // True if another broker sends this fetch to rebuild its compacted replica (see ReplicaRebuilder). The
  // fetch waits for pending repairs like that of a consumer, so that the other broker never mistakes a
  // damaged range for a gap from compaction.
  bool for_rebuild = false;
  uint16_t client_port = 0;  // See kafka::OffsetLookups::OnFetch().
};

struct FetchedPartition {
  // The result of the fetch. An error is a refusal (see errors.h) unless reading the records has failed. The
  // fields `leader` and `leader_epoch` are set even after an error.
  Status status;
  env::FileSlice records;
  // If the fetch offset is only in tiered storage, this plan is set instead of `records`. The caller passes
  // the result to ReadRemote(), which fills in `records` and clears the plan.
  std::shared_ptr<const storage::RemoteReadPlan> remote_read;
  bool has_more = false;  // True if more readable records follow `records`.
  bool at_end = false;    // True if nothing is readable at or after the fetch offset.
  Offset high_watermark{-1};
  Offset last_stable_offset{-1};
  Offset log_start_offset{-1};
  std::vector<storage::AbortedTransaction> aborted;
  std::optional<storage::EpochEnd> diverging_epoch;
  // The compaction state of the log at the time of the read. It is set only if another broker has sent the
  // fetch, and only if the log may have gaps.
  std::optional<storage::CompactionState> compaction;
  NodeId leader = kNoNode;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  bool reassigning = false;  // True if a reassignment of the partition is in progress.
  bool catching_up = false;  // True if the fetch comes from a follower that is outside the ISR.
  // True if the fetch comes from a follower outside the ISR, and the replication quota has withheld its
  // records.
  bool withheld_by_quota = false;
  uint64_t changes = 0;  // The value of Partition::changes() at the time of the read.
};

// Returns OK if the replica may serve a request with the leader epoch `current` (KIP-320), which is -1 if
// the client does not know it. It must be called in the partition's lane.
Status CheckLeaderEpoch(const LocalLog& local, const ReplicaRole& role, LeaderEpoch current,
                        bool only_from_leader);

// Stores the records, the offsets of the log and any error in `fetched`. Returns false if the read would
// block and `may_block` is false. It must be called in the partition's lane, and the log must be usable.
bool ReadForFetch(LocalLog& local, const ReplicaRole& role, const FetchOptions& options, bool may_block,
                  FetchedPartition& fetched);

// If the fetch offset is only in tiered storage, ReadForFetch() leaves a plan in `fetched.remote_read`. This
// function executes that plan, with the plan's size limit or `max_bytes`, whichever is lower. It stores the
// records or the error in `fetched`, clears the plan, and returns true.
//
// If the records must be downloaded first, the function keeps the plan and returns false. Unless `ready` is
// null, it also starts the download, and `ready` is set when the caller should try again. The download is
// charged to the client address `client`. The function never waits, and must be called outside the
// partition's lane.
bool ReadRemote(FetchedPartition& fetched, uint64_t max_bytes,
                const std::shared_ptr<env::OneShot<bool>>& ready, std::string_view client = {});

// Reads `slice` into the page cache, so that sendfile rarely blocks an event loop (architecture, decision
// 5). It must run on an I/O thread. Read errors are ignored, because the sender will encounter them too.
void LoadIntoPageCache(const env::FileSlice& slice);

}  // namespace dohle::replica
