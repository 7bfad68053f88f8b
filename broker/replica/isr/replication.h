// Tracks the followers of a partition on its leader. It computes the high watermark, and proposes which
// replicas join or leave the ISR (KIP-392, KIP-497, KIP-841, KIP-903, KIP-966). It corresponds to Kafka's
// Partition, Replica and ReplicaState.
//
// Replication is a pure state machine. Its inputs are the time, offsets and broker states, and its outputs
// are offsets and ISR proposals. It is not thread-safe, and belongs to the partition's lane. Times are
// monotonic milliseconds. The cost of a call depends only on the number of replicas.
#pragma once

#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/replica/isr/fetch_waiter.h"
#include "broker/replica/isr/isr_updates.h"
#include "broker/replica/isr/leadership.h"

namespace dohle::replica {

// The state of a broker according to the metadata.
struct BrokerState {
  bool alive = false;  // True if the broker is registered and not fenced.
  bool shutting_down = false;
  BrokerEpoch epoch{-1};
};
using BrokerStateOf = absl::FunctionRef<BrokerState(NodeId)>;

// The state that a follower reports in a Fetch request.
struct FollowerFetch {
  NodeId follower = kNoNode;
  BrokerEpoch broker_epoch{-1};  // It is -1 before version 15 of Fetch.
  Offset fetch_offset{0};        // The follower has all records below this offset.
  Offset log_start_offset{-1};
  bool gets_records = false;  // True if the response to this fetch contains records.
};

enum class FollowerFetchResult : uint8_t { kAccepted, kNotReplica, kStaleBrokerEpoch };

// The state of the leader's own log, and the current time.
struct LeaderView {
  Offset log_end_offset{0};
  Offset high_watermark{0};
  int32_t min_in_sync_replicas = 1;  // min.insync.replicas
  int64_t now_ms = 0;
  Offset recovery_point{0};
  bool needs_rebuild = false;  // See storage::CompactionState.
};

// A replica from which consumers may read (KIP-392).
struct ReadReplica {
  NodeId id = kNoNode;
  Offset log_end_offset{0};
  int64_t behind_ms = 0;  // The time since the replica was last caught up.
};

class Replication {
 public:
  static constexpr int64_t kNever = INT64_MIN / 2;
  // The time for which a follower may keep fetching records that it has already received. Such a follower
  // cannot write them, usually because its disk is full. It is removed from the ISR early, because it would
  // otherwise block acks=all for the whole of replica.lag.time.max.ms.
  static constexpr int64_t kMaxStallMs = 2000;
  // The maximum age of the last fetch that ProposeExpansionAfterUnfencing() relies on. A follower that has
  // been silent for longer may have lost its log.
  static constexpr int64_t kMaxFetchAgeMs = 1000;

  // `self` is this broker, and `max_lag_ms` is replica.lag.time.max.ms.
  Replication(NodeId self, int64_t max_lag_ms) : self_(self), max_lag_ms_(max_lag_ms) {}

  // The effect of a controller response or a metadata update on the pending proposal.
  enum class Outcome : uint8_t {
    kExpanded,  // The proposed expansion has taken effect.
    kShrunk,    // The proposed shrinking has taken effect.
    kNothing,   // No proposal has taken effect.
    kRetry,     // The caller should wait, and then send the proposal that ProposalToRetry() returns.
  };

  // Applies `leadership`, which must name this broker as the leader and must not be older than the current
  // state, and discards the pending proposal. A new leader epoch resets the followers' timers, and treats the
  // members of the ISR as having just caught up.
  Outcome ApplyMetadata(const Leadership& leadership, const LeaderView& view);
  // Records that the leader's own records below `end` are as durable as the topic requires. The high
  // watermark never advances beyond this offset.
  void UpdateDurableEnd(Offset end) { own_end_ = std::max(own_end_, end); }

  // Returns true if `broker` is one of the followers.
  bool HasReplica(NodeId broker) const { return Find(broker) != nullptr; }
  // Returns true if `follower` is in the ISR that the controller has confirmed.
  bool InSync(NodeId follower) const;
  // Updates a follower's state from its fetch. `view` is the state of the log that the fetch has read.
  // Nothing changes unless the result is kAccepted.
  FollowerFetchResult OnFetch(const FollowerFetch& fetch, const LeaderView& view, BrokerStateOf brokers);
  // Records whether the latest response leaves `follower` behind the log end, because of a quota or a size
  // limit. The high watermark does not wait for such a follower while it is outside the ISR, because a
  // throttle on either broker can delay the remaining records indefinitely.
  void SetLeftBehind(NodeId follower, bool left_behind);
  // Records that the log directory of `follower` has failed. If that follower is outside the ISR, the leader
  // forgets that it had caught up. The follower then cannot join on the strength of an earlier fetch, and the
  // high watermark does not wait for it.
  void OnFollowerOffline(NodeId follower);

  // A fetch session skips idle partitions, so the leader sees no fetches for them. Call this after an append,
  // to record that `active_follower` was caught up until the latest fetch of its session. `end` is the log
  // end offset before the append. The call has no effect if the follower had not reached `end`.
  void OnIdleSessionFetch(const ActiveFollower& active_follower, Offset end);

  // Returns the new high watermark, which is never lower than that in `view`. It does not advance while the
  // ISR is smaller than min.insync.replicas (KIP-966). Otherwise, it waits for these replicas:
  // - the members of the ISR,
  // - a follower whose addition to the ISR has been proposed, and
  // - the followers that are caught up and eligible to join, unless SetLeftBehind() has excluded them.
  Offset ComputeHighWatermark(const LeaderView& view, BrokerStateOf brokers) const;
  // Returns true if the ISR is large enough to accept an append with acks=all (see lib/kafka/min_in_sync.h).
  bool EnoughInSync(const LeaderView& view) const;
  // Returns true if the ISR is large enough to acknowledge an append that has been committed. Unlike
  // EnoughInSync(), it also counts a follower whose addition to the ISR is pending.
  bool EnoughAfterAppend(const LeaderView& view) const;

  // An ISR change to send to the controller. The caller fills in the partition and the topic id, and passes
  // `id` to OnIsrUpdateResult() with the response. Only one proposal is pending at a time. The following
  // methods return nothing if another proposal is pending or if no change is needed.
  struct Proposal {
    uint64_t id = 0;
    IsrProposal isr;
  };
  // Proposes to add `follower` if it is eligible, and has reached both the high watermark and the start of
  // the leader's epoch.
  std::optional<Proposal> ProposeExpansion(NodeId follower, const LeaderView& view, BrokerStateOf brokers);
  // Works like ProposeExpansion() for a follower that fetched just before the metadata showed its broker as
  // unfenced. The follower's next fetch would have the same effect, but may take replica.fetch.wait.max.ms to
  // arrive.
  std::optional<Proposal> ProposeExpansionAfterUnfencing(NodeId follower, const LeaderView& view,
                                                         BrokerStateOf brokers);
  // Proposes to remove the followers that lag or that cannot write.
  std::optional<Proposal> ProposeShrinking(const LeaderView& view);
  // A reassignment that only removes replicas may complete once the remaining replicas are in sync and have
  // synced their logs to disk. This method reports that by proposing the unchanged ISR. A follower
  // counts as synced once it has fetched in this leader epoch, because it syncs before that fetch. Unless
  // `repeat` is true, the method makes only one proposal in each partition epoch.
  std::optional<Proposal> ProposeCompletion(const LeaderView& view, bool repeat);
  // Returns true if `follower` is in the ISR and has been unable to write for kMaxStallMs. The caller
  // should then call ProposeShrinking() immediately and not wait for the periodic check.
  bool BlocksCommits(NodeId follower, const LeaderView& view) const;
  // Proposes an ISR without this leader, which makes the controller elect another member. It is used if the
  // leader cannot write or is damaged. Returns nothing unless CanHandOver() is true and every in-sync
  // follower has reached the log end or `required_end`, whichever is lower.
  std::optional<Proposal> ProposeHandover(const LeaderView& view, Offset required_end = Offset(INT64_MAX));
  // Returns false if this leader cannot hand over its leadership even after the followers have caught up.
  // There are two such cases:
  // - The controller has already rejected a handover in this leader epoch, as Apache Kafka's controller does.
  // - The ISR would be smaller than min.insync.replicas without this leader. If the leader only needs to
  //   rebuild its compacted log, one other in-sync replica is enough, because the leader has all records and
  //   rejoins the ISR with its first fetch.
  bool CanHandOver(const LeaderView& view) const;

  // Applies the controller's response to the proposal `id`.
  Outcome OnIsrUpdateResult(uint64_t id, const IsrUpdateResult& result);
  // Returns true if the controller has reported a newer leader epoch that is not in the local metadata yet.
  // The caller must then neither append nor treat its own log as authoritative.
  bool deposed() const { return deposed_; }
  // Returns the proposal `id` for a retry after Outcome::kRetry, or nothing if newer metadata has superseded
  // it.
  std::optional<Proposal> ProposalToRetry(uint64_t id);

  // Returns the low watermark for DeleteRecords, which is the lowest log start offset of the replicas that
  // are alive or can be elected. The result is -1 while one of them has not reported its log start offset.
  // Apache Kafka ignores all dead replicas instead, so deleted records reappear there if such a replica
  // becomes the leader.
  Offset LowWatermark(Offset own_log_start, BrokerStateOf brokers) const;
  // Returns the leader, followed by the in-sync followers that have `offset`.
  std::vector<ReadReplica> ReadReplicas(Offset offset, const LeaderView& view) const;

  const std::vector<NodeId>& in_sync_replicas() const { return in_sync_; }
  PartitionEpoch partition_epoch() const { return partition_epoch_; }

 private:
  struct Follower {
    NodeId id = kNoNode;
    bool in_sync = false;   // True if the follower is in the confirmed ISR.
    bool can_lead = false;  // True if the metadata lists it in the ISR or among the eligible leader replicas.
    Offset end{-1};
    Offset log_start{-1};
    Offset leader_end_at_last_fetch{-1};
    int64_t last_fetch_ms = kNever;
    bool has_fetched = false;       // True if it has fetched in this leader epoch.
    int64_t caught_up_ms = kNever;  // The last time at which it had the leader's whole log.
    bool got_records = false;       // True if it was sent the records at `end`.
    // The time at which the follower first requested the records at `end` again, although it had received
    // them.
    int64_t stalled_since_ms = kNever;
    std::optional<BrokerEpoch> broker_epoch;  // The broker epoch in its last fetch.
    bool left_behind = false;                 // See SetLeftBehind().
  };
  struct Pending {
    Proposal proposal;
    NodeId joins = kNoNode;  // The follower to add, or kNoNode if the ISR shrinks.
    bool hands_over = false;
    bool keeps_isr = false;

    bool Is(const std::vector<NodeId>& in_sync) const;
    Outcome outcome() const {
      if (keeps_isr) return Outcome::kNothing;
      return joins == kNoNode ? Outcome::kShrunk : Outcome::kExpanded;
    }
  };

  const Follower* Find(NodeId id) const;
  static void UpdateStallState(const FollowerFetch& fetch, int64_t now_ms, Follower& follower);
  bool IsStalled(const Follower& follower, const LeaderView& view) const;
  bool CaughtUp(const Follower& follower, const LeaderView& view) const;
  bool Eligible(const Follower& follower, BrokerStateOf brokers) const;
  int32_t EffectiveMinimum(const LeaderView& view) const;
  std::optional<Proposal> Propose(std::vector<NodeId> in_sync, NodeId joins);
  void SetInSync(std::vector<NodeId> in_sync);

  const NodeId self_;
  const int64_t max_lag_ms_;
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;
  Offset epoch_start_{0};
  PartitionEpoch partition_epoch_{0};
  int32_t established_replicas_ = 1;  // The replicas that no reassignment is adding.
  Offset own_end_{0};
  std::vector<Follower> followers_;
  std::vector<NodeId> in_sync_;
  // The replicas that a reassignment keeps. The list is empty unless Leadership::awaits_sync is true.
  std::vector<NodeId> must_sync_;
  PartitionEpoch sync_confirmed_in_{-1};
  uint64_t last_id_ = 0;
  LeaderEpoch handover_refused_ = kNoLeaderEpoch;
  bool deposed_ = false;
  // The proposal whose outcome is unknown. The leader assumes that it may have taken effect, until the
  // controller's response or the metadata shows the result.
  std::optional<Pending> pending_;
  // The id of the proposal whose response is outstanding, even if the metadata has superseded it.
  std::optional<uint64_t> in_flight_;
};

}  // namespace dohle::replica
